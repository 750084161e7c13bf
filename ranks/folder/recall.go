package folder

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync/atomic"
	"time"

	"halorun/internal/storage"
)

// On a slow link, the last images would still travel long after a thread on the head could have computed them. So the Dispatcher
// breaks off their files. Their members report a failure, and the images wait again, for other members.

// delivery is the file of an image on its way to a member.
type delivery struct {
	storage.Object
	began    time.Time
	sent     atomic.Int64
	recalled atomic.Bool
}

var errRecalled = errors.New("the image is computed on another host")

func (d *delivery) Unwrap() storage.Object { return d.Object }

func (d *delivery) ReadAt(ctx context.Context, at int64, bufs ...[]byte) (int, error) {
	if d.recalled.Load() {
		return 0, errRecalled
	}
	n, err := d.Object.ReadAt(ctx, at, bufs...)
	d.sent.Add(int64(n))
	return n, err
}

func (d *delivery) Close() error {
	d.sent.Store(-1)
	return d.Object.Close()
}

// deliver notes that a member has opened the file of its image.
func (s *service) deliver(t *ticket, file storage.Object) storage.Object {
	s.mu.Lock()
	defer s.mu.Unlock()
	if t.by != s || t.within != nil || s.job.Read.Reader != nil || !t.StandsForInput() {
		return file
	}
	d := &delivery{Object: file, began: time.Now()}
	d.recalled.Store(t.isRecalled())
	t.delivery = d
	return d
}

func (t *ticket) isRecalled() bool { return t.delivery != nil && t.delivery.recalled.Load() }

// timeLeft estimates for how long the file of an image will still travel.
func (t *ticket) timeLeft() time.Duration {
	if t.delivery == nil {
		return 0
	}
	sent := t.delivery.sent.Load()
	if sent < pieceBytes { // the file is closed, or a member only looks at its header
		return 0
	}
	return time.Duration(float64(time.Since(t.delivery.began)) * float64(t.Size-sent) / float64(sent))
}

// recall takes back the images that idle threads would finish before their files have arrived. d.mu must be held.
func (d *Dispatcher) recall() {
	const again = 300 * time.Millisecond
	if !d.complete || d.queue.count > 0 || d.job.Serves {
		return
	}
	var speed float64 // images a second
	for _, r := range d.requests {
		if s := r.by; s.account.isHead && r.has() == 0 {
			speed = float64(s.succeeded) / time.Since(s.account.ready).Seconds()
		}
	}
	if !(speed > 0) {
		return
	}

	var travelling []*ticket
	for _, s := range d.services {
		travelling = append(travelling, slices.DeleteFunc(s.tickets(), func(t *ticket) bool { return t.timeLeft() <= 0 })...)
	}
	slices.SortFunc(travelling, func(a, b *ticket) int { return cmp.Compare(b.timeLeft(), a.timeLeft()) })
	for before, t := range travelling {
		if t.timeLeft().Seconds()*speed > float64(before+1) {
			t.delivery.recalled.Store(true)
			t.by.lags = true
		}
	}
	if travelling != nil && !d.recallsAgain {
		d.recallsAgain = true
		time.AfterFunc(again, func() {
			d.mu.Lock()
			defer d.mu.Unlock()
			d.recallsAgain = false
			d.recall()
		})
	}
}

// headComputes reports whether the head has threads that can take recalled images.
func (d *Dispatcher) headComputes() bool {
	for _, s := range d.services {
		if s.account.isHead && s.threads > 0 {
			return true
		}
	}
	return false
}
