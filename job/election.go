package job

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"strings"
	"syscall"

	"halorun/internal/sleep"
	"halorun/internal/storage"
	"halorun/internal/storage/lease"
	"halorun/internal/storage/web"
	"halorun/launcher/control"
	"halorun/launcher/jobs"
	"halorun/launcher/observe"
	"halorun/launcher/observe/messages"
	"halorun/launcher/roster"
	"halorun/ranks"
)

// Election runs a job whose head other machines may replace. Package jobs has its laws.
type Election struct {
	Request *Request // changes between attempts
	// Attempt calls Role.Run, with a new Fleet each time.
	Attempt func(context.Context, Role) (*Report, error)
	// StandBy is called when this process begins to wait for another head. waiting says why.
	StandBy func(waiting string) (sees func(job, host string), done func())
	Grows   bool // the job uses the machines of a provider
}

// Role is what an Election grants to one attempt. The zero Role is that of a head that no other machine can replace.
type Role struct {
	Head *jobs.Head
	// lead, unless nil, returns the Head for a job that turns out to need a record. Other machines may
	// find that in a shared home folder.
	lead func() *jobs.Head
}

// ErrCutOff ends the attempt of a head that has lost all hosts, so that a standby tries.
var ErrCutOff = errors.New("the head reaches no host")

// Run makes attempts at the job while this process is its head. A standby may instead get the outcome from another head.
func (e Election) Run(ctx context.Context) (*jobs.Outcome, error) {
	o := e.Request
	tenure, lost, stop := e.newTenure(ctx)
	defer stop()
	head, outcome, err := e.elect(tenure, e.candidate(ctx, lost))
	if outcome != nil || err != nil {
		return outcome, err
	}

	for {
		if head.Succeeds() {
			o.Launch.SkipUnreachable = true // the former head may be among the hosts
		}
		report, err := e.attempt(tenure, head)
		if head == nil {
			return nil, err
		}

		again := head.End(Ending(o, report.Job, err))
		o.Store.Remote.StopWaiting()
		switch {
		case errors.Is(err, ErrCutOff):
			o.ID, o.Checkpoint.Standby, o.Launch.OutageWait, o.Launch.SkipUnreachable = NewID(), true, -1, true
			tenure, lost, stop = e.newTenure(ctx)
			defer stop()
			self := e.candidate(ctx, lost)
			self.Job, self.Yields = report.Job, lease.Silence()
			if head, outcome, err = e.elect(tenure, self); outcome != nil || err != nil {
				return outcome, err
			}
			o.Log.Info("no standby has finished the job; continuing here")
			o.Checkpoint.Resume = true
			continue
		case again:
			o.Log.Warn(messages.OneLine("cannot take over yet; trying again: " + Message(err).In(o.Wording)))
			sleep.For(tenure, lease.Period) // if tenure has ended, so does the next attempt
		case head.IsDeposed():
			tenure, lost, stop = e.newTenure(ctx)
			defer stop()
			if head = e.awaitSuccessor(tenure, head, lost); head == nil {
				return nil, err
			}
		default:
			return nil, err
		}
		o.ID, o.Checkpoint.Resume = NewID(), true
	}
}

// attempt ends with ErrCutOff if the head loses all hosts while a standby waits. A process does that only once.
func (e Election) attempt(ctx context.Context, head *jobs.Head) (*Report, error) {
	o := e.Request
	if head == nil || o.Launch.OutageWait < 0 {
		return e.Attempt(ctx, Role{Head: head})
	}
	ctx, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	tell := o.Events
	defer func() { o.Events = tell }()
	o.Events = func(event roster.Event) {
		if tell != nil {
			tell(event)
		}
		if event.CutOff && head.HasStandby() {
			o.Log.Warn(event.What + "; it passes the job to a standby, and goes on only if none gets further")
			stop(ErrCutOff)
		}
	}
	return e.Attempt(ctx, Role{Head: head})
}

// awaitSuccessor returns the new Head of a deposed one whose successor fails, or nil.
func (e Election) awaitSuccessor(ctx context.Context, deposed *jobs.Head, lost func()) *jobs.Head {
	const waiting = "another process has taken over; waiting to see whether its ranks start"
	sees, done := e.StandBy(waiting)
	defer done()
	defer await(e.Request, waiting)()

	head := deposed.Return(ctx, lost, sees)
	if head != nil {
		e.Request.Log.Info("the process that took over has not finished the job; continuing here")
	}
	return head
}

// RunAlone makes one attempt at a job that has no standbys. If the job turns out to need a record, and other machines
// may find that, it takes the lease.
func (e Election) RunAlone(ctx context.Context, isShared func() bool) error {
	tenure, lost, stop := e.newTenure(ctx)
	defer stop()
	var head *jobs.Head
	lead := func() *jobs.Head {
		if head == nil && isShared() {
			head, _ = e.candidate(tenure, lost).Lead(tenure) // the job's record meets the error, too
		}
		return head
	}

	report, err := e.Attempt(tenure, Role{lead: lead})
	if head != nil {
		head.End(Ending(e.Request, report.Job, err))
	}
	return err
}

// newTenure returns a context that ends when the head's lease is lost.
func (e Election) newTenure(ctx context.Context) (_ context.Context, lost, stop func()) {
	ctx, end := context.WithCancelCause(ctx)
	lost = func() { end(&TakenOver{"job " + e.Request.Board.Snapshot().ID}) }
	return ctx, lost, func() { end(nil) }
}

// candidate returns this process as a rival of all that run the same command.
func (e Election) candidate(ctx context.Context, lost func()) jobs.Candidate {
	o := e.Request
	return jobs.Candidate{
		Place: o.place(), Key: HeadKey(ctx, o), Lost: lost, Run: o.ID, Job: cmp.Or(o.Checkpoint.ID, o.ID),
		Grows: e.Grows, Silence: o.Launch.Heartbeat,
	}
}

// elect returns nothing for a job that has to run without the lease.
func (e Election) elect(ctx context.Context, self jobs.Candidate) (*jobs.Head, *jobs.Outcome, error) {
	o := e.Request
	if !o.Checkpoint.Standby {
		head, err := self.Lead(ctx)
		if isA[*jobs.RunningError](err) && o.Checkpoint.Resume {
			return nil, nil, &OptionError{Err: err}
		}
		return head, nil, nil // the job's record meets other errors, too
	}

	sees, done := e.StandBy("waiting as a standby")
	defer done()
	head, outcome, err := self.StandBy(ctx, jobs.Watcher{Head: sees, Trouble: func(err error) {
		o.Log.Warn(messages.OneLine("this standby cannot take over while the checkpoints fail; trying again: " + err.Error()))
	}})
	if err != nil {
		return nil, nil, fmt.Errorf("%s: %w", o.Words("option checkpoint-dir"), err)
	}
	if head.Succeeds() && self.Yields == 0 {
		o.Log.Info("the head is gone; taking over")
	}
	return head, outcome, nil
}

// Ending says what the error of an attempt means for other heads.
func Ending(o *Request, job string, err error) jobs.Ending {
	if !handsOver(err) {
		return jobs.Ending{Outcome: outcomeOf(job, err)}
	}
	end := jobs.Ending{Replaced: isA[*TakenOver](err), MayPass: errors.Is(err, lease.ErrOver)}
	// Another store that does not answer at all may be out of reach only for this machine.
	if failed, ok := errors.AsType[*web.Error](err); ok {
		end.MayPass = failed.Status != 0 || storage.Origin(failed.Name) == storage.Origin(o.Checkpoint.Root)
	}
	return end
}

// handsOver reports whether an error may concern only this machine, so that a standby should try.
func handsOver(err error) bool {
	status := Status(err)
	failed, ofRank := errors.AsType[*roster.RankFailed](err)
	switch {
	case status > control.StatusSignal:
		signal := syscall.Signal(status - control.StatusSignal)
		return signal == syscall.SIGTERM || signal == syscall.SIGHUP
	case err == nil, status == control.StatusTimeout, isA[*ImagesFailed](err), errors.Is(err, ranks.ErrInputChanged):
		return false
	}
	return !ofRank || !failed.Spoiled
}

func outcomeOf(job string, err error) *jobs.Outcome {
	outcome := &jobs.Outcome{Job: job, Status: Status(err), State: stateOf(err)}
	outcome.Host, _ = os.Hostname()
	if err != nil {
		line, _, _ := strings.Cut(err.Error(), "\n") // a traceback may follow
		outcome.Error = fmt.Sprintf("%.2000s", line)
	}
	return outcome
}

// stateOf returns the state of a job that has ended with err.
func stateOf(err error) string {
	if own, ok := errors.AsType[interface {
		error
		State() string
	}](err); ok {
		return own.State()
	} else if err != nil {
		return observe.Failed
	}
	return observe.Done
}
