package control

import (
	"cmp"
	"sync/atomic"
	"time"
)

// Inbox receives messages in its own goroutine and measures how long the other end has been silent.
type Inbox struct {
	conn     *Conn
	Messages chan Message // closed when the stream ends
	Broken   error        // why the stream ended; valid once messages is closed

	ended    chan struct{} // closed with Messages
	waiting  atomic.Bool   // for the other end, not for a full channel
	heard    atomic.Uint64 // number of messages
	runnable func() int    // threads that can run now, for each processor
}

func NewInbox(conn *Conn, runnable func() int) *Inbox {
	return &Inbox{conn: conn, Messages: make(chan Message, 64), runnable: runnable, ended: make(chan struct{})}
}

// Run receives until the stream ends.
func (b *Inbox) Run() {
	defer close(b.ended)
	defer close(b.Messages)
	for {
		b.waiting.Store(true)
		m, err := b.conn.Recv()
		b.waiting.Store(false)
		if err != nil {
			b.Broken = err
			return
		}
		b.heard.Add(1)
		b.Messages <- m
	}
}

// Watch calls expire and returns when nothing has arrived for the time in limit (in ns; 0 means
// never). Time in which this process did not run or did not read does not count. It also returns
// when done is closed, or the stream has ended.
func (b *Inbox) Watch(limit *atomic.Int64, done <-chan struct{}, expire func()) {
	silent, heard, last := time.Duration(0), b.heard.Load(), time.Now()
	tick := time.NewTimer(0)
	defer tick.Stop()
	var latest time.Duration // limit that was not 0, and is likely to return
	for {
		latest = cmp.Or(time.Duration(limit.Load()), latest)
		every := watchPause(latest)
		tick.Reset(every)
		select {
		case <-done:
			return
		case <-b.ended:
			return
		case <-tick.C:
		}
		now := time.Now()
		elapsed := min(now.Sub(last), 2*every)
		last = now
		if n := b.heard.Load(); n != heard || !b.waiting.Load() || limit.Load() == 0 {
			silent, heard = 0, n
			continue
		}
		if silent > latest*2/5 { // a heartbeat is overdue
			elapsed /= time.Duration(overload(b.runnable()))
		}
		silent += elapsed
		if silent > time.Duration(limit.Load()) {
			expire()
			return
		}
	}
}

// watchPause returns how often to look for silence, so that idle ranks rarely wake up.
func watchPause(limit time.Duration) time.Duration {
	const most = time.Second
	if limit == 0 {
		return most
	}
	return min(max(limit/10, 50*time.Millisecond), most)
}
