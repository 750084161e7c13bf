// Package signals lets a user or scheduler stop, suspend and continue a job.
package signals

import (
	"context"
	"fmt"
	"log/slog"
	"os"
	"os/signal"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"halorun/launcher/control"
	"halorun/launcher/observe"
	"halorun/launcher/observe/progress"
)

// Watcher handles the signals of a launcher.
type Watcher struct {
	log     *slog.Logger
	console *progress.Console
	Suspend chan func()    // sends a function that stops this process to the launcher, which suspends the ranks first
	Save    chan os.Signal // gets SIGUSR1
	running chan bool      // receives true when ranks start to run, and false when they have ended
}

// Watch returns a context that ends at the first signal to stop, or when the timeout
// expires. Its cause is a Stopped or a TimedOut. Time while the job is suspended does not
// count. A second signal kills this process.
func Watch(ctx context.Context, timeout time.Duration, log *slog.Logger, console *progress.Console) (context.Context, *Watcher, func()) {
	ctx, cancel := context.WithCancelCause(ctx)
	s := &Watcher{log: log, console: console, Suspend: make(chan func()), Save: make(chan os.Signal, 1), running: make(chan bool)}
	ends, stops := make(chan os.Signal, 1), make(chan os.Signal, 1)
	signal.Notify(ends, Ending()...)
	signal.Notify(s.Save, syscall.SIGUSR1)
	if !signal.Ignored(syscall.SIGTSTP) {
		signal.Notify(stops, syscall.SIGTSTP)
	}
	go s.watch(ctx, cancel, timeout, ends, stops)
	return ctx, s, func() {
		signal.Stop(stops)
		cancel(nil)
	}
}

// ending says that this process has got a signal to stop.
var ending atomic.Bool

// Interrupt sends SIGINT to this process, unless that would be the second signal.
func Interrupt() {
	if !ending.Swap(true) {
		_ = unix.Kill(os.Getpid(), unix.SIGINT)
	}
}

// Ending returns the signals that stop a job.
func Ending() []os.Signal {
	// In scripts, shells make background jobs ignore SIGINT, so that ^C on the terminal does not
	// stop them. A SIGINT that is sent to this process on purpose must still stop it.
	all := []os.Signal{syscall.SIGINT, syscall.SIGTERM, syscall.SIGQUIT}
	if !signal.Ignored(syscall.SIGHUP) { // nohup ignores it
		all = append(all, syscall.SIGHUP)
	}
	return all
}

// IgnoreClosedPipes lets a job continue when the reader of stderr has closed it. Writing to a
// closed stdout still returns an error.
func IgnoreClosedPipes() { signal.Notify(make(chan os.Signal, 1), syscall.SIGPIPE) }

func (s *Watcher) watch(ctx context.Context, cancel context.CancelCauseFunc, timeout time.Duration, ends, stops chan os.Signal) {
	limit := newLimit(timeout)
	var pending chan<- func() // s.Suspend while a suspension is pending, else nil
	stop := func() { limit.exclude(s.suspendSelf) }
	running := false
	for {
		select {
		case sig := <-ends:
			ending.Store(true)
			signal.Stop(ends) // so that a second signal kills
			cancel(Stopped{sig.(syscall.Signal)})
			return
		case <-limit.expired:
			cancel(TimedOut{timeout})
			return
		case <-ctx.Done():
			return
		case running = <-s.running:
			if !running && pending != nil {
				pending = nil
				stop()
			}
		case <-stops:
			if running {
				pending = s.Suspend
			} else {
				stop()
			}
		case pending <- stop:
			pending = nil
		}
	}
}

// suspendSelf stops this process until SIGCONT.
func (s *Watcher) suspendSelf() {
	s.log.Info("suspended; continue with 'fg' or SIGCONT")
	continued := make(chan os.Signal, 1)
	signal.Notify(continued, syscall.SIGCONT)
	defer signal.Stop(continued)
	restore := s.console.AroundStop()
	_ = unix.Kill(os.Getpid(), unix.SIGSTOP) // may return before the process stops
	<-continued
	restore()
	s.log.Info("continued")
}

// limit is a timeout that does not count the time of suspensions.
type limit struct {
	expired <-chan time.Time
	mu      sync.Mutex // one suspension at a time
	timer   *time.Timer
	left    time.Duration
	began   time.Time
}

// newLimit starts a limit; timeout 0 means none.
func newLimit(timeout time.Duration) *limit {
	l := &limit{left: timeout, began: time.Now()}
	if timeout > 0 {
		l.timer = time.NewTimer(timeout)
		l.expired = l.timer.C
	}
	return l
}

// exclude stops the clock while f runs.
func (l *limit) exclude(f func()) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.timer == nil {
		f()
		return
	}
	l.timer.Stop()
	l.left -= time.Since(l.began)
	f()
	l.began = time.Now()
	l.timer.Reset(max(l.left, 0))
}

// RunSuspendable calls f, which runs ranks that can be suspended.
func (s *Watcher) RunSuspendable(ctx context.Context, f func()) {
	tell := func(running bool) {
		select {
		case s.running <- running:
		case <-ctx.Done():
		}
	}
	tell(true)
	defer tell(false)
	f()
}

// Stopped means that a signal stopped the job.
type Stopped struct{ Signal syscall.Signal }

func (e Stopped) Error() string { return "stopped by " + unix.SignalName(e.Signal) }

func (e Stopped) ExitStatus() int { return control.StatusSignal + int(e.Signal) }

func (e Stopped) State() string { return observe.Interrupted }

// TimedOut means that the job took longer than --timeout.
type TimedOut struct{ After time.Duration }

func (e TimedOut) Error() string { return fmt.Sprintf("timed out after %v (--timeout)", e.After) }

func (e TimedOut) ExitStatus() int { return control.StatusTimeout }

func (e TimedOut) State() string { return observe.Timeout }
