package program

import (
	"context"
	"errors"
	"fmt"
	"os"
	"runtime"
	"runtime/debug"
	"strings"

	"halorun/comm"
	"halorun/internal/notice"
	"halorun/launcher"
	"halorun/launcher/client"
	"halorun/launcher/control"
)

// rank is a process that calls the user's function, once in each epoch.
type rank struct {
	self     *client.Rank
	run      func(context.Context, *comm.World) error
	launcher stepLink
}

// Run calls the function in each epoch of a rank, until the job ends.
func Run(self *client.Rank, run func(context.Context, *comm.World) error) {
	r := &rank{self: self, run: run, launcher: stepLink{link: self.Link()}}
	for epoch := self.Membership; epoch != nil; {
		if os.Getenv("GOMAXPROCS") == "" { // an extra thread would wake for each message, on the core of another rank
			runtime.GOMAXPROCS(max(1, epoch.Cores()))
		}
		world, err := client.Network{Heartbeat: launcher.DefaultHeartbeat}.JoinRanks(self, epoch)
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
	err := r.call(ctx, world)

	// The function may have replaced the error of a lost peer, so ask the world.
	broken := world.Broken()
	if err == nil && (world.Rank() > 0 || !epoch.HasHub()) {
		_ = world.Close() // a peer that still waits for this rank fails, and reports that
	}
	report(epoch, err, broken, control.StatusFailed)
}

func (r *rank) call(ctx context.Context, world *comm.World) (err error) {
	defer func() {
		if value := recover(); value != nil {
			err = fmt.Errorf("panic: %v\n%s", value, strings.TrimSpace(string(debug.Stack())))
		}
	}()
	return r.run(ctx, world)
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
	default:
		who := fmt.Sprintf("rank %d on host %s: ", epoch.Rank, epoch.Host)
		text := fmt.Sprintf("%s%.65536s", who, strings.Replace(err.Error(), who, "", 1)) // errors of comm name the rank, too
		_ = epoch.FailWith(control.Finished{Status: status, Message: notice.Quote(text), UserCode: true})
	}
}
