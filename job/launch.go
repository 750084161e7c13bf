package job

import (
	"cmp"
	"context"
	"encoding/json"
	"os"
	"slices"
	"sync"
	"time"

	"halorun/internal/notice"
	"halorun/internal/rankstats"
	"halorun/job/member"
	"halorun/launcher"
	"halorun/launcher/observe"
	"halorun/launcher/roster"
	"halorun/ranks"
)

// launched has the ranks of a job, and what accompanies them.
type launched struct {
	launcher.Ranks
	lines   *lineSink
	stop    context.CancelCauseFunc
	stuck   *stuckWatch
	unguard func()
}

// follower gets the latest result of a member, for what only one kind of job does with it.
type follower func(member uint32, host string, result *ranks.Result)

// launch starts the ranks, and returns when they have finished or one has failed. If it sets r.ranks, the caller must
// call release. c has the options that only one kind of job needs.
func (r *run) launch(ctx context.Context, spec member.Spec, c launcher.Config, follow follower) (err error) {
	c.Placement, c.SkipUnreachable = r.placement, c.SkipUnreachable || r.takesOver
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
	c.Threads, c.Job, c.Suspend, c.Save = r.Threads, r.report.Job, r.Suspend, r.Save
	c.OutageWait = cmp.Or(c.OutageWait, launcher.OutageWait)
	c.KeepSlots = r.code != nil // user code chooses its GPU by its slot
	if spec.Addresses {
		c.Answer = r.owner.answer
	}

	// What the ranks print and do reaches the board and the user.
	l := &launched{unguard: func() {}}
	if l.lines, err = r.openLines(len(c.Placement)); err != nil {
		return err
	}
	c.Lines = func(rank int, host, stream, line string) {
		r.Board.Line(rank, host, stream, line)
		l.lines.line(rank, host, stream, line)
	}
	c.Events = func(e roster.Event) {
		if e.Kind == roster.RankDropped {
			l.stuck.follow(e.Rank, e.Host, nil)
		}
		r.event(e)
	}
	planned := sync.OnceValue(time.Now)
	c.Progress = func(rank int, member uint32, host string, encoded []byte) {
		result := decodeResult(encoded)
		if r.owner.head != nil && isWorking(result, planned) {
			r.owner.head.RanksWork()
		}
		r.Board.Progress(observe.Rank{Rank: rank, Member: member, Host: host, Result: encoded, Part: result.Part})
		follow(member, host, result)
		l.stuck.follow(rank, host, result.Paces)
	}
	c.Started, c.Waiting = r.Started, r.Board.Waiting
	c.Notices = func(text notice.Text) { r.Log.Info(r.Words(text)) }
	if c.Fleet != nil {
		r.Board.FollowHosts(c.Fleet.Hosts)
	}

	// Guard against an interrupted head, other versions of the code, and calls that hang.
	ctx, l.stop = context.WithCancelCause(ctx)
	c.HeadInterrupted = func(why string) { l.stop(interrupted{why}) }
	r.codeWatch.stopOpening()
	l.stuck = newStuckWatch(ctx, r.codeWatch.warn)
	if r.code != nil || r.Read.Reader != nil {
		r.codeWatch.checkCode(&c, r.code)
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
func (r *run) release(ctx context.Context, failure error) error {
	l := r.ranks
	defer l.lines.close()
	defer l.stop(nil)
	defer l.unguard()

	result, err := l.Release(failure)
	l.stuck.end()
	r.ranks, r.stopSuspendHandler = nil, r.handleSuspend()

	r.checkSent(ctx)
	if err != nil {
		r.owner.abandonStores()
	}
	r.report.launched(result)
	r.report.standstill = result.Standstill
	return err
}

// testAwaitsHosts reports whether a test needs ranks and epochs that do not depend on the speed of
// logins. Injected faults name them.
func testAwaitsHosts(all []member.Injection) bool {
	return os.Getenv("HALORUN_TEST_AWAIT_HOSTS") != "" ||
		slices.ContainsFunc(all, func(in member.Injection) bool { return in.What != member.Slow })
}

// decodeResult returns what a rank has sent. It is zero for a rank that has failed early.
func decodeResult(encoded []byte) *ranks.Result {
	result := new(ranks.Result)
	_ = json.Unmarshal(encoded, result)
	return result
}

// measureRows is the roster.Judges.Measure of a job on one image.
func measureRows(lost []byte, all [][]byte) (done float64, worked bool) {
	var parts []rankstats.Part
	for _, result := range all {
		parts = append(parts, decodeResult(result).Part)
	}
	_, done, _, _ = rankstats.RowsOf(parts)
	return done, decodeResult(lost).HasWorked()
}

// isWorking reports whether a rank has finished something, or has outlived the errors of the first plan. planned
// returns the time of its first call. A rank that still loads the user's code has no epoch.
func isWorking(result *ranks.Result, planned func() time.Time) bool {
	const startTime = 3 * time.Second
	return result.HasWorked() || (result.Epoch > 0 && time.Since(planned()) > startTime)
}

func (r *run) event(e roster.Event) {
	if r.owner.isReplaced() {
		return // a head that wakes up has lost its ranks, too
	}
	r.Board.Event(e)
	r.Events(e)
}
