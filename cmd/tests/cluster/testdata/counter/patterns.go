package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"runtime"
	"sync"
	"time"

	"halorun/comm"
)

var ownIface = flag.String("iface", "", "takes the name of a launcher's flag")

// pause outlasts the surveys that would find a deadlock.
const pause = 4 * time.Second

// runPattern is a wrong program, or a right one that looks wrong for a while. Rank 0 is the odd one.
func runPattern(ctx context.Context, w *comm.World, name string) error {
	rank, next := w.Rank(), (w.Rank()+1)%w.Size()
	recv := func(from int, tag comm.Tag) error {
		_, err := w.Recv(ctx, from, tag)
		return err
	}
	switch name {
	case "all receive":
		return recv(next, 1)
	case "all send":
		return w.Send(ctx, next, 1, make([]byte, 1<<20))
	case "roots":
		return w.Bcast(ctx, next, nil)
	case "own roots":
		return w.Bcast(ctx, rank, nil)
	case "Done by a timer":
		var late sync.WaitGroup
		late.Add(1)
		time.AfterFunc(3*pause, late.Done)
		late.Wait()
		return nil
	case "forgotten Done":
		var never sync.WaitGroup
		never.Add(1)
		never.Wait()
	}
	if rank > 0 {
		if err := recv(0, 8); err != nil {
			return err
		}
		return w.Barrier(ctx)
	}

	release := func() { w.Send(ctx, 1, 8) }
	late := func() {
		time.Sleep(pause) // a slow program
		release()
	}
	var group sync.WaitGroup
	switch name {
	case "tag":
		w.Send(ctx, 1, 7)
	case "collectives":
		release()
		return comm.Allreduce(ctx, w, []int{1}, comm.Sum)
	case "return":
		return nil
	case "goexit":
		runtime.Goexit()
	case "group receives":
		group.Go(func() { recv(1, 3) })
	case "idle goroutine":
		go func() { <-ctx.Done() }()

	case "slow":
		late()
	case "select":
		select {
		case <-time.After(3 * pause):
		case <-ctx.Done():
		}
		release()
	case "goroutine":
		go late()
	case "group":
		group.Go(func() { recv(0, 3) })
		group.Go(func() { late(); w.Send(ctx, 0, 3) })
	case "timer":
		time.AfterFunc(pause, release)
	case "channel":
		go func() { <-time.After(pause); release() }()
	case "child":
		go func() { exec.Command("sleep", fmt.Sprint(pause.Seconds())).Run(); release() }()
	case "pending":
		go recv(1, 3)
		late()
	case "deadline":
		brief, cancel := context.WithTimeout(ctx, pause)
		defer cancel()
		w.Recv(brief, 1, 3)
		release()
	case "cancel":
		brief, cancel := context.WithCancel(ctx)
		time.AfterFunc(pause, cancel)
		w.Recv(brief, 1, 3)
		release()
	case "after context":
		brief, cancel := context.WithTimeout(ctx, pause)
		defer cancel()
		context.AfterFunc(brief, release)

	case "print":
		fmt.Printf("%300000s", os.Getenv("WORD")+*ownIface)
		release()
	default:
		return errors.New("unknown pattern")
	}
	group.Wait()
	return w.Barrier(ctx)
}
