package job

import (
	"context"
	"time"

	"halorun/launcher"
	"halorun/launcher/member"
	"halorun/launcher/observe"
	"halorun/launcher/roster"
)

// outageWait is enough for a switch to restart, or for the maintenance of a cloud machine.
const outageWait = time.Minute

// launch runs the ranks. configure sets the options that only one kind of job needs.
func (r *run) launch(ctx context.Context, spec member.Spec, configure func(*launcher.Config)) (result *launcher.Result, err error) {
	lines, err := r.openLines()
	if err != nil {
		return nil, err
	}
	defer lines.close()
	spec.Network, spec.Inject, spec.Code, spec.Addresses = r.Network, r.Inject, r.code, r.Store.Remote != nil
	c := r.Launch
	if c.Send != nil {
		spec.PythonEnv = c.Send.Environment
	}
	if err := spec.Configure(&c); err != nil {
		return nil, err
	}
	c.Threads, c.Job, c.Suspend = r.Threads, r.report.Job, r.Suspend
	c.Lines = func(rank int, host, stream, line string) {
		r.Board.Line(rank, host, stream, line)
		lines.line(rank, host, stream, line)
	}
	c.Events = r.event
	c.Measure = measureRows
	c.OutageWait = outageWait
	c.KeepSlots = r.code != nil // user code chooses its GPU by its slot
	if spec.Addresses {
		c.Answer = r.owner.answer
	}
	if c.Fleet != nil {
		r.Board.FollowHosts(c.Fleet.Hosts)
	}
	c.Notices = func(text string) { r.Log.Info(r.Words(text)) }
	ctx, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	c.HeadInterrupted = func(why string) { stop(interrupted{why}) }
	configure(&c)
	r.checkCode(&c)
	if !r.allLocal() {
		defer member.Guard(&c)()
	}
	logStuck := r.watchStuck(ctx, &c)
	r.stopSuspendHandler()
	result, err = launcher.Run(ctx, c)
	logStuck()
	r.stopSuspendHandler = r.handleSuspend()
	r.checkSent(ctx)
	if err != nil {
		r.owner.abandonStores()
	}
	if result != nil {
		r.report.launched(result)
	}
	return result, err
}

// measureRows returns how much of a job on one image is done, and whether a lost member has
// finished any work. It takes the latest results of that member and of all members.
func measureRows(lost []byte, all [][]byte) (done float64, worked bool) {
	var parts []observe.Part
	for _, result := range all {
		parts = append(parts, (&observe.Rank{Result: result}).Part())
	}
	_, done, _, _ = observe.RowsOf(parts)
	return done, hasWorked(lost)
}

// hasWorked reports whether the result of a member shows any finished work.
func hasWorked(result []byte) bool {
	p := (&observe.Rank{Result: result}).Part()
	return p.Tiles > 0 || p.Since > 0 || p.Images > 0
}

func (r *run) event(e roster.Event) {
	if r.owner.isReplaced() {
		return // a head that wakes up has lost its ranks, too
	}
	r.Board.Event(e)
	r.Events(e)
}
