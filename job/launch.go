package job

import (
	"cmp"
	"context"
	"os"
	"slices"

	"halorun/internal/notice"
	"halorun/job/member"
	"halorun/launcher"
	"halorun/launcher/observe"
	"halorun/launcher/roster"
)

// launched has the ranks of a job, and what accompanies them.
type launched struct {
	launcher.Ranks
	lines             *lineSink
	stop              context.CancelCauseFunc
	unguard, logStuck func()
}

// launch starts the ranks, and returns when they have finished or one has failed. If it sets r.ranks, the caller must
// call release. c has the options that only one kind of job needs.
func (r *run) launch(ctx context.Context, spec member.Spec, c launcher.Config) (err error) {
	spec.Network, spec.Inject, spec.Code, spec.Addresses = r.Network, r.Inject, r.code, r.Store.Remote != nil
	if c.Send = r.sent; c.Send != nil {
		spec.PythonEnv = c.Send.Environment
	}
	if c.SkipUnreachable {
		c.BeginAfter = launcher.QuickStart
	}
	spec.BeginsEarly = c.BeginAfter > 0
	if err := spec.Configure(&c); err != nil {
		return err
	}
	c.Threads, c.Job, c.Suspend = r.Threads, r.report.Job, r.Suspend
	c.OutageWait = cmp.Or(c.OutageWait, launcher.OutageWait)
	c.KeepSlots = r.code != nil // user code chooses its GPU by its slot
	if r.owner.head != nil && c.Progress != nil {
		c.Progress = notingWork(r.owner.head, c.Progress)
	}
	if spec.Addresses {
		c.Answer = r.owner.answer
	}

	// What the ranks print and do reaches the board and the user.
	l := &launched{unguard: func() {}, logStuck: func() {}}
	if l.lines, err = r.openLines(); err != nil {
		return err
	}
	c.Lines = func(rank int, host, stream, line string) {
		r.Board.Line(rank, host, stream, line)
		l.lines.line(rank, host, stream, line)
	}
	c.Events, c.Waiting = r.event, r.Board.Waiting
	c.Notices = func(text notice.Text) { r.Log.Info(r.Words(text)) }
	if c.Fleet != nil {
		r.Board.FollowHosts(c.Fleet.Hosts)
	}

	// Guard against an interrupted head, other versions of the code, and calls that hang.
	ctx, l.stop = context.WithCancelCause(ctx)
	c.HeadInterrupted = func(why string) { l.stop(interrupted{why}) }
	if r.code != nil || r.Read.Reader != nil {
		r.codeWatch.checkCode(&c, r.code)
		l.logStuck = r.codeWatch.watchStuck(ctx, &c)
	}
	if !r.AllLocal() {
		l.unguard = member.Guard(&c)
	}

	r.stopSuspendHandler()
	r.ranks = l
	l.Ranks, err = launcher.Compute(ctx, c)
	return err
}

// release ends the ranks. failure is the error of launch or of the commit, or nil.
func (r *run) release(ctx context.Context, failure error) (*launcher.Result, error) {
	l := r.ranks
	defer l.lines.close()
	defer l.stop(nil)
	defer l.unguard()

	result, err := l.Release(failure)
	l.logStuck()
	r.ranks, r.stopSuspendHandler = nil, r.handleSuspend()

	r.checkSent(ctx)
	if err != nil {
		r.owner.abandonStores()
	}
	r.report.launched(result)
	r.report.standstill = result.Standstill
	return result, err
}

// testAwaitsHosts reports whether a test needs ranks and epochs that do not depend on the speed of
// logins. Injected faults name them.
func testAwaitsHosts(all []member.Injection) bool {
	return os.Getenv("HALORUN_TEST_AWAIT_HOSTS") != "" ||
		slices.ContainsFunc(all, func(in member.Injection) bool { return in.What != member.Slow })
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
