package launcher

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"halorun/launcher/control"
	"halorun/launcher/jobs"
	"halorun/launcher/roster"
)

// job connects a roster with clocks, processes and the caller. It decides nothing about members.
type job struct {
	*launch
	roster *roster.Roster
	result *Result

	logins   []*login              // of the start; the first is that of this machine
	agents   map[int]*agentProcess // the present agent, by the roster's index of its host
	relaying []*agentProcess       // dismissed, but connections to other hosts pass through them
	reached  chan reached
	reaching int // attempts to reach a host that are under way; each sends to reached

	working     context.Context // ends when the roster has ended the job
	stopWorking context.CancelFunc
	afterCommit []roster.Action // wait for Ranks.Release
	committed   bool

	badSpares chan roster.BadSpare
	checks    map[int]context.CancelFunc // end the SpareCheck, by the roster's index of its host

	ended  func() []string // the folders of ended jobs, whose checkpoints agents remove
	epoch  uint32          // of key
	key    []byte          // the secret that the ranks of that epoch share
	saved  time.Time       // when the ranks were last told to save
	pause  *pausing        // while the job is being suspended
	ending sync.WaitGroup  // dismissed agents, and the calls of Config.Serve
}

func newJob(ctx context.Context, l *launch) *job {
	j := &job{
		launch: l, result: new(Result), agents: make(map[int]*agentProcess), reached: make(chan reached),
		badSpares: make(chan roster.BadSpare, len(l.config.Spares)), checks: make(map[int]context.CancelFunc),
		ended: sync.OnceValue(func() []string { return jobs.Ended(time.Now()) }),
	}
	j.working, j.stopWorking = context.WithCancel(ctx)
	return j
}

// reached is the outcome of a roster.Reach, or of a login.
type reached struct {
	roster.Reach
	login *login // or nil
	agent *agentProcess
	err   error
}

// The time between two surveys grows from firstSurvey to lastSurvey, so that a job with a short time
// limit knows for what it waits, and a long one sends few messages.
const firstSurvey, lastSurvey = time.Second, 5 * time.Second

// follow tells the roster what happens until the ranks have finished, have ended or have failed. end is the result of the
// latest step.
func (j *job) follow(end *roster.End) error {
	ctx := j.working
	timer := time.NewTimer(0)
	defer timer.Stop()
	began, survey := time.Now(), time.After(firstSurvey)

	for inputs := []roster.Input(nil); end == nil; end = j.step(ctx, inputs...) {
		timer.Stop()
		if !j.roster.Deadline().IsZero() {
			timer.Reset(time.Until(j.roster.Deadline()))
		}
		orders := j.config.Fleet.orders
		if j.roster.Recovering() {
			orders = nil
		}
		inputs = append(inputs[:0], nil)
		select {
		case <-ctx.Done():
			if j.committed {
				return nil
			}
			return context.Cause(ctx)
		case <-timer.C:
		case <-survey:
			inputs[0] = roster.Survey{}
			survey = time.After(min(firstSurvey+time.Since(began)/20, lastSurvey))
		case stopped := <-j.config.Suspend:
			j.pause, inputs[0] = cmp.Or(j.pause, &pausing{stopped: stopped}), roster.Hold(true)
		case <-j.config.Save:
			j.save()
		case <-j.ranksStopped():
			j.awaitResume(ctx)
			inputs[0] = roster.Hold(false)
		case r := <-j.reached:
			outcome, err := j.admit(ctx, r)
			if err != nil {
				return err
			}
			inputs[0] = outcome
			j.checkSpares(ctx)
		case inputs[0] = <-j.badSpares:
		case inputs = <-orders:
		case inputs[0] = <-j.config.Blame:
		case e := <-j.events:
			inputs[0] = j.input(ctx, e)
		}
	}
	return end.Err
}

// input returns what an agent's message means for the roster, or nil.
func (j *job) input(ctx context.Context, e event) roster.Input {
	a := e.from
	switch m := e.message.(type) {
	case *control.Warning:
		j.notice(ctx, "host %s: %s", a.host.Name, m.Text)
		return nil
	case *control.Save:
		j.save()
		return nil
	case *control.Suspended:
		j.pause.ready(a)
		return nil
	case nil:
		j.pause.ready(a)
	}
	switch {
	case j.agents[a.id] != a:
		return nil
	case e.message == nil:
		return a.loss(j.config.Heartbeat)
	}
	return roster.Received{Host: a.id, Message: e.message}
}

// save tells all ranks to save their checkpoints. Slurm signals all agents at once, which counts once.
func (j *job) save() {
	if time.Since(j.saved) < time.Second {
		return
	}
	j.saved = time.Now()
	for _, a := range j.agents {
		a.out.Post(&control.Save{})
	}
	if j.config.Saving != nil {
		j.config.Saving()
	}
}

// adopt makes a new agent the present one of its host.
func (j *job) adopt(r reached) roster.Reached {
	j.reaching--
	if a := r.agent; a != nil && a.hasEnded() { // its last event may already have been ignored
		lost := a.loss(j.config.Heartbeat)
		r.err = &roster.RankDied{Rank: roster.AgentRank, Host: a.host.Name, Cause: lost.Cause, How: lost.How}
		j.ending.Go(func() { a.end(0) })
	}
	if r.login != nil {
		if r.Host != j.head {
			r.err = roster.OfHost(r.Entry, r.err)
		}
		r.login.result = new(newHostResult(r.Entry, r.agent, r.err))
	}

	// A host that still boots is tried many times. Only a new reason is kept.
	repeated := func(h HostResult) bool { return h.Err != nil && r.err != nil && h.Err.Error() == r.err.Error() }
	if r.Arrives && !slices.ContainsFunc(j.result.Hosts, repeated) {
		j.result.Hosts = append(j.result.Hosts, newHostResult(r.Entry, r.agent, r.err))
	}
	if r.err != nil {
		return roster.Reached{Host: r.Host, Err: r.err}
	}
	r.agent.id, j.agents[r.Host] = r.Host, r.agent
	return roster.Reached{Host: r.Host, Machine: r.agent.Machine.ID}
}

// running returns all agents that have not been told to end.
func (j *job) running() []*agentProcess {
	return slices.AppendSeq(slices.Clone(j.relaying), maps.Values(j.agents))
}

// finish ends the agents and their ranks, and handles their last messages.
func (j *job) finish(ctx context.Context) {
	limit, cancel := context.WithTimeout(context.Background(), stopTime)
	defer cancel()
	j.do(ctx, j.roster.Step(time.Now(), roster.Stop{})) // the Fleet keeps the hosts' states for the next Run
	all := j.running()
	for _, a := range all {
		a.out.Post(&control.Stop{})
		j.ending.Go(func() { a.end(stopTime) })
	}
	for range j.reaching {
		j.ending.Go(func() {
			if r := <-j.reached; r.agent != nil { // soon, since its context has ended
				r.agent.out.Post(&control.Stop{})
				r.agent.end(stopTime)
			}
		})
	}
	printing := limit
	if ctx.Err() != nil {
		printing = ctx // do not wait for lines that nobody reads
	}
	// An agent that ignores SIGKILL waits for a disk.
	for abandon := time.After(stopTime + lastTime); len(j.agents) > 0; {
		select {
		case e := <-j.events:
			if e.message != nil {
				j.step(printing, j.input(printing, e))
			} else if j.agents[e.from.id] == e.from {
				delete(j.agents, e.from.id)
			}
		case <-abandon:
			clear(j.agents)
		}
	}
	j.links.closeAll(control.ErrStopped)
	j.awaitEnding(limit)
	j.result.Hosts = append(j.loginResults(), j.result.Hosts...)
	for i, h := range j.result.Hosts {
		if at := slices.IndexFunc(all, func(a *agentProcess) bool { return a.host == h.Host }); at >= 0 {
			j.result.Hosts[i].ClockSkew = all[at].clockSkew()
		}
	}
	j.result.Summary = j.roster.Summary()
	j.reporter.close(ctx, limit)
}

// awaitEnding waits for goroutines that end by limit, unless a disk hangs.
func (j *job) awaitEnding(limit context.Context) {
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		j.ending.Wait()
	}()
	deadline, _ := limit.Deadline()
	select {
	case <-ended:
	case <-time.After(max(0, time.Until(deadline)) + lastTime):
	}
}
