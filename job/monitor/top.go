package monitor

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/signal"
	"sync"
	"time"

	"golang.org/x/sys/unix"

	"halorun/internal/sleep"
	"halorun/launcher/observe/progress"
)

// Top watches jobs for the command halorun top.
type Top struct {
	Source   Source
	Name     string // beginning of the job's ID; "" selects the only job, or lists all
	Interval time.Duration
	JSON     bool
	Stream   bool // without a terminal, print snapshots until the job ends
	Keys     *os.File
}

// ErrNoJob means that no running job matches the name.
var ErrNoJob = errors.New("no such job is running here")

// firstLook is the time between the two snapshots that speeds need.
const firstLook = time.Second

// Run shows the jobs on out until ctx ends, the user presses q, or the watched job has ended.
func (t *Top) Run(ctx context.Context, out *os.File) error {
	err := t.show(ctx, out)
	if ctx.Err() == nil {
		return err
	}
	return nil // the end of ctx may have interrupted a look
}

func (t *Top) show(ctx context.Context, out *os.File) error {
	w := newWatcher(t.Source)
	snap, err := w.Look(ctx, t.Name)
	if err != nil {
		return err
	}
	if t.Name == "" && len(snap.Jobs) == 1 {
		t.Name = snap.Jobs[0].Run
	}
	if t.Name != "" && len(snap.Jobs) == 0 {
		return fmt.Errorf("%q: %w", t.Name, ErrNoJob)
	}
	live := !t.JSON && progress.IsTerminal(out) && progress.Auto.For(out) == progress.Bar
	switch {
	case live && len(snap.Jobs) > 0:
		return t.live(ctx, out, w, snap)
	case t.Stream:
		return t.stream(ctx, out, w, snap)
	}
	if len(snap.Jobs) > 0 {
		if !sleep.For(ctx, firstLook) {
			return nil
		}
		later, err := w.Look(ctx, t.Name)
		if err != nil && !errors.Is(err, io.EOF) {
			return err
		}
		if err == nil && len(later.Jobs) > 0 {
			snap = later
		}
	}
	return t.print(out, snap)
}

// plainColumns is the width of text without a terminal.
const plainColumns = 80

func (t *Top) print(out io.Writer, s *Snapshot) error {
	if t.JSON {
		return json.NewEncoder(out).Encode(s)
	}
	for _, line := range s.Lines(plainColumns, 1<<20) {
		if _, err := fmt.Fprintln(out, line); err != nil {
			return err
		}
	}
	return nil
}

// stream prints snapshots until the job ends.
func (t *Top) stream(ctx context.Context, out io.Writer, w *watcher, snap *Snapshot) error {
	for {
		if err := t.print(out, snap); err != nil {
			return err
		}
		if t.Name != "" && len(snap.Jobs) == 0 || !sleep.For(ctx, t.Interval) {
			return nil
		}
		if !t.JSON {
			fmt.Fprintln(out)
		}
		var err error
		if snap, err = w.Look(ctx, t.Name); errors.Is(err, io.EOF) {
			return nil
		} else if err != nil {
			return err
		}
	}
}

// live updates a view of the jobs on a terminal.
func (t *Top) live(ctx context.Context, out *os.File, w *watcher, snap *Snapshot) error {
	screen, keys := progress.NewScreen(out), openKeyboard(t.Keys)
	defer keys.restore()
	defer screen.Leave()
	quit := keys.quitKey()
	stops, continued, resized := make(chan os.Signal, 1), make(chan os.Signal, 1), make(chan os.Signal, 1)
	for sig, c := range map[os.Signal]chan os.Signal{unix.SIGTSTP: stops, unix.SIGCONT: continued, unix.SIGWINCH: resized} {
		signal.Notify(c, sig)
		defer signal.Stop(c)
	}
	type looked struct {
		*Snapshot
		error
	}
	looks := make(chan looked, 1)
	// Wait for the last look: the caller closes the source when live has returned.
	var looking sync.WaitGroup
	defer looking.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	for {
		screen.Show(snap.Lines(screen.Size()))
		if t.Name != "" && len(snap.Jobs) == 0 {
			return nil
		}
		tick, done := time.After(t.Interval), ctx.Done()
		for waiting := true; waiting; {
			select {
			case <-done:
				return nil
			case <-quit:
				return nil
			case <-resized:
				screen.Show(snap.Lines(screen.Size()))
			case <-stops:
				screen.Hide()
				keys.restore()
				_ = unix.Kill(os.Getpid(), unix.SIGSTOP)
			case <-continued:
				keys.set()
				screen.Reveal()
			case <-tick: // in the background, since a look may take long
				looking.Go(func() {
					s, err := w.Look(ctx, t.Name)
					looks <- looked{s, err}
				})
			case l := <-looks:
				switch {
				case errors.Is(l.error, io.EOF):
					return nil
				case l.error != nil:
					return l.error
				case t.Name != "" && len(l.Jobs) == 0:
					return nil // the last snapshot stays on the terminal
				}
				snap, waiting = l.Snapshot, false
			}
		}
	}
}
