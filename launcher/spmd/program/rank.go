package program

import (
	"context"
	"errors"
	"fmt"
	"os"
	"runtime"
	"runtime/debug"
	"strings"
	"time"

	"halorun/comm"
	"halorun/internal/notice"
	"halorun/internal/sleep"
	"halorun/launcher/client"
	"halorun/launcher/control"
)

// rank is a process that calls the user's function, once in each epoch.
type rank struct {
	self     *client.Rank
	run      func(context.Context, *comm.World) error
	launcher stepLink
}

// Process is what Run needs to know of its process.
type Process struct {
	Network client.Network
	// Inspect is inspect.Rank. It is nil if the process has several ranks, as in a simulation.
	Inspect func(*comm.World) control.Rest
}

// Run calls the function in each epoch of a rank, until the job ends.
func Run(self *client.Rank, p Process, run func(context.Context, *comm.World) error) {
	r := &rank{self: self, run: run, launcher: stepLink{link: self.Link()}}
	if p.Inspect != nil {
		self.Inspect(p.Inspect)
	}

	for epoch := self.Membership; epoch != nil; {
		if os.Getenv("GOMAXPROCS") == "" { // an extra thread would wake for each message, on the core of another rank
			runtime.GOMAXPROCS(max(1, self.Threads, epoch.Cores()))
		}
		world, err := p.Network.JoinRanks(self, epoch)
		switch {
		case err != nil:
			report(epoch, err, err, control.StatusStart)
		case world == nil:
			report(epoch, nil, nil, 0)
		default:
			r.work(epoch, world)
		}

		epoch, _ = epoch.Next(self) // the launcher knows why there is none
		if world != nil {
			world.Abandon()
		}
	}
}

// work calls the function, and reports how it has ended.
func (r *rank) work(epoch *client.Membership, world *comm.World) {
	context.AfterFunc(epoch.Context(), func() { epoch.Lose(world) })
	world.OnBroken(func(lost *comm.RankError) { epoch.Stuck(lost, control.StatusFailed) })
	ctx := context.WithValue(epoch.Context(), saverKey{}, &saver{&r.launcher, epoch})
	err := r.call(ctx, epoch, world)

	// The function may have replaced the error of a lost peer, so ask the world.
	broken := world.Broken()
	if err == nil && (world.Rank() > 0 || !epoch.HasHub()) {
		// A peer that still waits for this rank fails, and reports that.
		if closing := world.Close(); errors.Is(closing, comm.ErrUnlikeCalls) {
			err = closing
		}
	}
	report(epoch, err, broken, control.StatusFailed)
}

func (r *rank) call(ctx context.Context, epoch *client.Membership, world *comm.World) (err error) {
	hasReturned := false
	defer func() {
		if value := recover(); value != nil {
			err = fmt.Errorf("panic: %v\n%s", value, strings.TrimSpace(string(debug.Stack())))
		} else if !hasReturned {
			afterGoexit(epoch)
		}
	}()
	err = r.run(ctx, world)
	hasReturned = true
	return err
}

// goexitTime lets two surveys find out where the other ranks wait.
const goexitTime = 12 * time.Second

// afterGoexit ends the job, since this rank can never finish.
func afterGoexit(epoch *client.Membership) {
	sleep.For(epoch.Context(), goexitTime)
	fail(epoch, control.StatusFailed, "runtime.Goexit has ended the function; return from it instead\n"+strings.TrimSpace(string(debug.Stack())))
}

// report tells the launcher how an epoch has ended for this rank. If broken is the error of a link,
// the launcher looks for a remedy. Sending fails only if the agent is gone, which ends this process.
func report(epoch *client.Membership, err, broken error, status int) {
	lost, isLost := errors.AsType[*comm.RankError](broken)
	switch {
	case epoch.Context().Err() != nil:
	case isLost:
		epoch.Stuck(lost, status)
	case err == nil:
		_ = epoch.Done(nil)
	case status == control.StatusStart: // its remedy names options
		_ = epoch.Fail(status, notice.TextOf(err), nil, false)
	case errors.Is(err, comm.ErrGoodbye):
		fail(epoch, status, "another rank's function has returned too early: "+err.Error()+"; check that all ranks make the same calls, with the same roots")
	default:
		fail(epoch, status, err.Error())
	}
}

func fail(epoch *client.Membership, status int, why string) {
	who := fmt.Sprintf("rank %d on host %s: ", epoch.Rank, epoch.Host)
	text := fmt.Sprintf("%s%.65536s", who, strings.Replace(why, who, "", 1)) // errors of comm name the rank, too
	_ = epoch.FailWith(control.Finished{Status: status, Message: notice.Quote(text), UserCode: true})
}
