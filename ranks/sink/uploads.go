package sink

import (
	"cmp"
	"context"
	"iter"
	"slices"
	"sync"

	"halorun/internal/raster"
	"halorun/internal/storage"
	"halorun/ranks/meter"
)

// uploadsAtOnce is how many parts a member sends at a time. One connection to a store carries about 80 MB/s.
const uploadsAtOnce = 4

// uploads is the part of a placer that sends pieces to a store, in the background and through all epochs.
type uploads struct {
	*member
	to storage.Writer // nil before the first plan

	mu      sync.Mutex
	next    func() (send func() error) // returns nil if nothing is ready; mu is held
	running int
	paused  bool
	err     error
	ended   chan struct{} // gets a value when an upload ends
}

func newUploads(m *member) *uploads { return &uploads{member: m, ended: make(chan struct{}, 1)} }

// resume calls add, and sends what that has made ready. It returns the error of an earlier upload.
func (u *uploads) resume(add func() error) error {
	u.mu.Lock()
	defer u.mu.Unlock()
	if err := add(); err != nil {
		return err
	}
	u.paused = false
	u.start()
	return u.err
}

// start sends as much as it may. mu must be held.
func (u *uploads) start() {
	for u.err == nil && !u.paused && u.running < uploadsAtOnce {
		send := u.next()
		if send == nil {
			return
		}
		u.running++
		go func() {
			err := send()
			u.mu.Lock()
			defer u.mu.Unlock()
			u.running, u.err = u.running-1, cmp.Or(u.err, err)
			u.start()
			select {
			case u.ended <- struct{}{}:
			default:
			}
		}()
	}
}

func (u *uploads) pause(ctx context.Context) error { return u.wait(ctx, true) }

// wait waits until nothing is being sent. If pause is set, no upload begins until resume.
func (u *uploads) wait(ctx context.Context, pause bool) error {
	for {
		u.mu.Lock()
		running, err := u.running, u.err
		u.paused = pause
		u.mu.Unlock()
		if running == 0 || err != nil {
			return err
		}
		select {
		case <-u.ended:
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
}

// beforeUpload lets tests interfere.
func (u *uploads) beforeUpload() error {
	u.step("write")
	return u.File.failure(u.Probe.Fail("write"))
}

func (u *uploads) close() {
	if u.to != nil {
		u.to.Close()
	}
}

// toPrefix places pieces that are files in a store. They need no places, so each is sent as soon as it is encoded.
type toPrefix struct {
	*uploads
	from    *levels
	noticed map[int]bool // keys that are sent, being sent or waiting
	waiting []int
}

func (p *toPrefix) open(context.Context, bool) error {
	if p.to != nil {
		return nil
	}
	to, err := p.File.Store.Write(p.Life, p.File.Path)
	if err != nil {
		return p.File.failure(err)
	}
	p.to, p.next = to, p.nextFiles
	return nil
}

func (p *toPrefix) encoded(keys iter.Seq[int]) error {
	return p.resume(func() error {
		for key := range keys {
			if !p.noticed[key] {
				p.noticed[key], p.waiting = true, append(p.waiting, key)
			}
		}
		return nil
	})
}

func (p *toPrefix) nextFiles() (send func() error) {
	if len(p.waiting) == 0 {
		return nil
	}
	key := p.waiting[0]
	p.waiting = p.waiting[1:]
	return func() error {
		if err := p.beforeUpload(); err != nil {
			return err
		}
		return p.from.cascade.Files(p.from.cascade.At(key), func(name string, content []byte) error {
			return p.File.failure(raster.Put(p.Life, p.to, name, content))
		})
	}
}

// pause also forgets the waiting pieces, which the member may give away.
func (p *toPrefix) pause(ctx context.Context) error {
	err := p.uploads.pause(ctx)
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, key := range p.waiting {
		delete(p.noticed, key)
	}
	p.waiting = nil
	return err
}

func (p *toPrefix) settle(ctx context.Context, keys []int) error {
	defer p.Meter.Time(meter.Write)()
	if err := p.encoded(slices.Values(keys)); err != nil {
		return err
	}
	if err := p.wait(ctx, false); err != nil {
		return err
	}
	return p.File.failure(p.to.Sync(ctx))
}

func (p *toPrefix) place(ctx context.Context, _ []piece) error {
	if !p.group.IsHead() {
		return nil
	}
	defer p.Meter.Time(meter.Write)()
	err := p.from.putMetadata(ctx, p.to)
	if err == nil {
		err = p.to.Sync(ctx)
	}
	return p.File.failure(err)
}
