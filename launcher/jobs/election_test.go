package jobs

import (
	"testing"
	"time"

	"halorun/internal/storage/web"
)

func TestElection(t *testing.T) {
	var (
		succeeded   = ended{Ending: Ending{Outcome: new(Outcome)}}
		failed      = ended{}
		storeFailed = ended{Ending: Ending{MayPass: true}}
		replaced    = ended{Ending: Ending{Replaced: true}}
	)
	lookAt := func(version string, isStarting bool) looked {
		return looked{version: version, holder: Candidate{Starting: isStarting}}
	}
	patient := election{silence: time.Minute}

	for name, c := range map[string]struct {
		from   election
		events []event
		last   []action // of the last event
		state  state
	}{
		"a standby takes a missing lease": {patient, []event{looked{}}, []action{contend}, standing},
		"a standby takes a free lease":    {patient, []event{looked{version: "1", isFree: true}}, []action{contend}, standing},
		"a patient standby waits":         {patient, []event{lookAt("1", false), lookAt("1", false)}, nil, standing},

		"work is published":           {election{}, []event{won{first}, ranksWork{}}, []action{publishWork}, working},
		"work is published only once": {election{}, []event{won{first}, ranksWork{}, ranksWork{}}, nil, working},
		"an outcome is told first":    {election{}, []event{won{seized}, succeeded}, []action{tellStandbys, removeLease}, gone},
		"a failure is not told":       {election{}, []event{won{handed}, failed}, []action{removeLease}, gone},
		"a seized lease stays":        {election{}, []event{won{seized}, failed}, []action{releaseLease}, gone},
		"unless the job is over":      {election{}, []event{won{seized}, ended{Ending: Ending{Over: true}}}, []action{removeLease}, gone},
		"a head leaves only once":     {election{}, []event{won{first}, failed, succeeded}, nil, gone},

		"a successor outlasts a store":   {election{}, []event{won{handed}, storeFailed}, []action{attemptAgain}, starting},
		"but not a long outage":          {election{}, []event{won{handed}, ended{storeFailed.Ending, web.LongestOutage}}, []action{removeLease}, gone},
		"nor after its ranks have begun": {election{}, []event{won{handed}, ranksWork{}, storeFailed}, []action{removeLease}, gone},
		"the first head fails quickly":   {election{}, []event{won{first}, storeFailed}, []action{removeLease}, gone},

		"a loss stops the job":           {election{}, []event{won{first}, lost{}}, []action{stopAttempt}, deposed},
		"a loss stops it only once":      {election{}, []event{won{first}, lost{}, lost{}}, nil, deposed},
		"an early loss is not forgotten": {election{}, []event{won{first}, lost{}, won{seized}}, nil, deposed},
		"a lost record deposes":          {election{}, []event{won{first}, replaced}, []action{releaseLease}, deposed},
		"a deposed head tells nothing":   {election{}, []event{won{first}, lost{}, succeeded}, []action{releaseLease}, gone},

		"doubt in a store":           {election{}, []event{won{first}, sawStandby{}, doubted{}}, nil, starting},
		"doubt on a disk":            {election{onDisk: true}, []event{won{first}, doubted{}}, nil, starting},
		"doubt on a disk, a standby": {election{onDisk: true}, []event{won{first}, sawStandby{}, doubted{}}, []action{stopAttempt}, deposed},

		"a successor starts":        {patient, []event{won{first}, replaced, lookAt("1", true), lookAt("2", true)}, nil, deposed},
		"a successor may have died": {patient, []event{won{first}, replaced, lookAt("1", false), lookAt("1", false)}, nil, deposed},
		"a successor works":         {patient, []event{won{first}, replaced, lookAt("1", false), lookAt("2", false)}, nil, gone},
		"a successor has just won":  {patient, []event{won{first}, replaced, looked{version: "1", isOwn: true}, looked{version: "2", isOwn: true}}, nil, deposed},
		"a successor has finished":  {patient, []event{won{first}, replaced, looked{}}, nil, gone},
		"the job was removed":       {patient, []event{won{first}, replaced, looked{version: "1", isFree: true, isOwn: true}}, nil, gone},
	} {
		e := c.from
		var last []action
		for _, event := range c.events {
			last = event.apply(&e)
		}
		expect(t, name+": actions", last, c.last)
		expect(t, name+": state", e.state, c.state)
	}
}
