package main

import (
	"context"
	"log/slog"
	"os"
	"os/signal"
	"sync"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"halorun/launcher/observe/progress"
)

// signals lets a user or scheduler stop, suspend and continue a job by signals.
type signals struct {
	log     *slog.Logger
	console *progress.Console
	suspend chan func()    // sends a function that stops this process to the launcher, which suspends the ranks first
	save    chan os.Signal // gets SIGUSR1
	running chan bool      // receives true when ranks start to run, and false when they have ended
}

// watchSignals returns a context that ends at the first signal to stop, or when the timeout
// expires. Its cause is a signalError or a timeoutError. Time while the job is suspended does not
// count. A second signal kills this process.
func watchSignals(ctx context.Context, timeout time.Duration, log *slog.Logger, console *progress.Console) (context.Context, *signals, func()) {
	ctx, cancel := context.WithCancelCause(ctx)
	s := &signals{log: log, console: console, suspend: make(chan func()), save: make(chan os.Signal, 1), running: make(chan bool)}
	ends, stops := make(chan os.Signal, 1), make(chan os.Signal, 1)
	signal.Notify(ends, endSignals()...)
	signal.Notify(s.save, syscall.SIGUSR1)
	if !signal.Ignored(syscall.SIGTSTP) {
		signal.Notify(stops, syscall.SIGTSTP)
	}
	go s.watch(ctx, cancel, timeout, ends, stops)
	return ctx, s, func() {
		signal.Stop(stops)
		cancel(nil)
	}
}

// endSignals returns the signals that stop a job.
func endSignals() []os.Signal {
	// In scripts, shells make background jobs ignore SIGINT, so that ^C on the terminal does not
	// stop them. A SIGINT that is sent to this process on purpose must still stop it.
	all := []os.Signal{syscall.SIGINT, syscall.SIGTERM, syscall.SIGQUIT}
	if !signal.Ignored(syscall.SIGHUP) { // nohup ignores it
		all = append(all, syscall.SIGHUP)
	}
	return all
}

// ignoreClosedPipes lets a job continue when the reader of stderr has closed it. Writing to a
// closed stdout still returns an error.
func ignoreClosedPipes() { signal.Notify(make(chan os.Signal, 1), syscall.SIGPIPE) }

func (s *signals) watch(ctx context.Context, cancel context.CancelCauseFunc, timeout time.Duration, ends, stops chan os.Signal) {
	limit := newLimit(timeout)
	var pending chan<- func() // s.suspend while a suspension is pending, else nil
	stop := func() { limit.exclude(s.suspendSelf) }
	running := false
	for {
		select {
		case sig := <-ends:
			signal.Stop(ends) // so that a second signal kills
			cancel(signalError{sig.(syscall.Signal)})
			return
		case <-limit.expired:
			cancel(timeoutError{timeout})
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
				pending = s.suspend
			} else {
				stop()
			}
		case pending <- stop:
			pending = nil
		}
	}
}

// suspendSelf stops this process until SIGCONT.
func (s *signals) suspendSelf() {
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

// runSuspendable calls f, which runs ranks that can be suspended.
func (s *signals) runSuspendable(ctx context.Context, f func()) {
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
