package web

import (
	"errors"
	"io"
	"iter"
	"math"
	"sync"
	"sync/atomic"
	"time"

	"halorun/internal/storage"
)

// watchdog ends a request that has waited too long for the network. It rests while Halorun itself is busy.
type watchdog struct {
	step   time.Duration
	sent   *atomic.Int64 // by all requests of the process
	cancel func()
	fired  atomic.Bool

	mu    sync.Mutex
	timer *time.Timer
	left  int   // steps of the wait; 0 during a rest
	again int   // how often the wait may still be repeated
	seen  int64 // of sent, when the wait began
}

// A wait has several steps, so that a suspension of this process costs at most one.
const watchSteps = 4

// newWatchdog returns a watchdog that waits again, at most so often, if other requests have sent bytes meanwhile.
func newWatchdog(limit time.Duration, again int, sent *atomic.Int64, cancel func()) *watchdog {
	w := &watchdog{step: limit / watchSteps, sent: sent, cancel: cancel, again: again}
	w.timer = time.AfterFunc(math.MaxInt64, w.endStep)
	w.watch()
	return w
}

func (w *watchdog) rest() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.left = 0
	w.timer.Stop()
}

func (w *watchdog) watch() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.left, w.seen = watchSteps, w.sent.Load()
	w.timer.Reset(w.step)
}

func (w *watchdog) endStep() {
	w.mu.Lock()
	defer w.mu.Unlock()
	switch sent := w.sent.Load(); {
	case w.left == 0: // a rest began as the timer ended
		return
	case w.left > 1:
		w.left--
	case sent != w.seen && w.again > 0:
		w.left, w.seen, w.again = watchSteps, sent, w.again-1
	default:
		w.fired.Store(true)
		w.cancel()
		return
	}
	w.timer.Reset(w.step)
}

// download is the body of an answer. Its errors, except the regular end, are of type *failure.
type download struct {
	io.ReadCloser
	watch  *watchdog
	count  *atomic.Int64
	broken func(error) error

	// An answer from the web may trickle without end. After patience, it must have come at
	// leastRate.
	patience, waited time.Duration // 0 is endless patience
	bytes            int64
}

// leastRate is in bytes a second.
const leastRate = 1 << 10

func (d *download) Read(b []byte) (int, error) {
	if d.patience > 0 && d.waited > d.patience && float64(d.bytes) < leastRate*d.waited.Seconds() {
		return 0, &failure{cause: "the server sends less than 1 KiB a second", remedy: "check the URL", final: true}
	}

	began := time.Now()
	d.watch.watch()
	n, err := d.ReadCloser.Read(b)
	d.watch.rest()
	d.waited += min(time.Since(began), watchSteps*d.watch.step) // this process may have been suspended
	d.bytes += int64(n)
	d.count.Add(int64(n))
	if err != nil && err != io.EOF {
		err = d.broken(err)
	}
	return n, err
}

var errContentSize = errors.New("the content of a request does not have its announced size")

// upload is the body of a request. net/http may still read it after the answer has come; Close prevents that.
type upload struct {
	content storage.Content
	watch   *watchdog
	count   *atomic.Int64

	mu     sync.Mutex
	next   func() ([]byte, error, bool)
	stop   func()
	slice  []byte // the unsent rest of the current one
	left   int64
	closed bool
	err    error // of content
}

func (u *upload) Read(b []byte) (int, error) {
	u.mu.Lock()
	defer u.mu.Unlock()
	switch {
	case u.left == 0 && u.err == nil:
		return 0, io.EOF
	case u.closed || u.err != nil:
		return 0, io.ErrClosedPipe
	case u.next == nil:
		u.next, u.stop = iter.Pull2(u.content)
	}
	u.watch.rest()
	defer u.watch.watch()
	if !u.fill() && u.err == nil {
		u.err = errContentSize
	}
	n := copy(b[:min(int64(len(b)), u.left)], u.slice)
	u.slice, u.left = u.slice[n:], u.left-int64(n)
	// The last bytes stay back until the content has ended well, or the server would keep a wrong object.
	if u.left == 0 && u.fill() {
		u.err = errContentSize
	}
	if u.err != nil {
		return 0, u.err
	}
	u.count.Add(int64(n))
	return n, nil
}

// fill reports whether the content has more bytes.
func (u *upload) fill() bool {
	for more := true; len(u.slice) == 0 && more && u.err == nil; {
		u.slice, u.err, more = u.next()
	}
	return len(u.slice) > 0 && u.err == nil
}

func (u *upload) Close() error {
	u.mu.Lock()
	defer u.mu.Unlock()
	if !u.closed && u.stop != nil {
		var stopped sync.WaitGroup
		stopped.Go(u.stop) // a goroutine that is locked to its thread must not resume another's iterator
		stopped.Wait()
	}
	u.closed = true
	return nil
}
