package remote

import (
	"context"
	"fmt"
	"sync"

	"halorun/internal/byterange"
	"halorun/internal/rowbuf"
	"halorun/internal/storage"
)

// partsAtOnce is how many parts of a draft one process sends at a time. A connection to a cloud carries 60 to 90 MB/s.
const partsAtOnce = 6

// Grid returns the bytes of the parts into which WriteAt cuts an object. size is the object's size,
// and most an upper bound for it; each is 0 if unknown.
func Grid(l storage.Limits, size, most int64) (int64, error) {
	if size > 0 {
		most = size
	}
	grid := max(l.Least, 1, (most-1)/int64(l.Count)+1)
	if size > 0 && grid > l.Most {
		return 0, fmt.Errorf("%d bytes do not fit into the store's %d parts of %d bytes; choose a compressed format, or Zarr", size, l.Count, l.Most)
	}
	return min(grid, l.Most), nil // a mere bound need not fit
}

// assembly cuts writes into the parts of an upload, and sends those that are complete. Parts count
// from 1, and all but the last have draft.grid bytes. A piece is a range of bytes within a part.
//
// Each writer of an upload has an assembly. Several writers may share a part, so they pass the
// pieces of their incomplete parts to the launcher, which joins them in an assembly of its own.
type assembly struct {
	store   *Store
	draft   draft
	limits  storage.Limits
	sending *background
	slots   chan struct{}
	tell    func(ctx context.Context, p storage.Part, tag string) error // passes an ETag to the process that commits

	mu     sync.Mutex
	open   map[int]*openPart // by number
	stored map[int]bool      // the parts that the store has, or that are being sent
	sent   []int             // the parts that the store has got from here, and of which the launcher does not know
	// held is the length of the longest write at byte 0. That is a header, which may be written again with other
	// content. So the parts in which it lies are sent only by Commit.
	held   int64
	end    int64 // of all writes
	writes int64 // counts the pieces that were added, as a clock for openPart.used
}

// openPart is a part that is incomplete or held. Offsets count from its start.
type openPart struct {
	buffer
	have     byterange.Set
	unpassed byterange.Set // what the launcher does not have yet
	used     int64         // assembly.writes at the latest write to this part
}

func (s *Store) newAssembly(ctx context.Context, d draft, l storage.Limits) *assembly {
	return &assembly{
		store: s, draft: d, limits: l, sending: newBackground(ctx), slots: make(chan struct{}, partsAtOnce),
		open: make(map[int]*openPart), stored: make(map[int]bool), held: 1,
	}
}

func (a *assembly) start(number int) int64 { return int64(number-1) * a.draft.grid }

// part returns a part of an object of the given size, which is 0 if it is unknown.
func (a *assembly) part(number int, size int64) storage.Part {
	if size == 0 {
		return storage.Part{Number: number, Size: a.draft.grid}
	}
	return storage.Part{Number: number, Size: min(a.draft.grid, size-a.start(number))}
}

func (a *assembly) isHeld(number int) bool { return a.start(number) < a.held }

// fits returns an error unless the object can have n bytes from at on.
func (a *assembly) fits(at, n int64) error {
	d := a.draft
	if at < 0 || d.size > 0 && at > d.size-n {
		return fmt.Errorf("%s: bytes %d to %d are outside the object of %d bytes", d.name, at, at+n, d.size)
	}
	if most := d.grid * int64(a.limits.Count); at > most-n {
		return fmt.Errorf("%s has more than %d bytes, which is the store's limit for parts of %d bytes; choose TIFF or Zarr", d.name, most, d.grid)
	}
	return nil
}

func (a *assembly) write(ctx context.Context, at int64, bufs ...[]byte) error {
	if err := a.sending.check(ctx); err != nil {
		return err
	}
	if err := a.fits(at, int64(rowbuf.Length(bufs))); err != nil {
		return err
	}
	if at == 0 {
		a.hold(int64(rowbuf.Length(bufs)))
	}
	for _, b := range bufs {
		for len(b) > 0 {
			n := min(int64(len(b)), a.draft.grid-at%a.draft.grid)
			begun, err := a.add(at, b[:n])
			if err != nil {
				return err
			}
			if begun != nil { // waiting for it bounds the unsent bytes
				select {
				case <-begun:
				case <-ctx.Done():
					return context.Cause(ctx)
				}
			}
			at, b = at+n, b[n:]
		}
	}
	return nil
}

func (a *assembly) hold(n int64) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.held = max(a.held, n)
}

// add keeps bytes of one part. If they complete it, the result is closed when its request begins.
func (a *assembly) add(at int64, b []byte) (<-chan struct{}, error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if err := context.Cause(a.sending.life); err != nil {
		return nil, err
	}
	number, within := int(at/a.draft.grid)+1, byterange.Range{From: at % a.draft.grid, To: at%a.draft.grid + int64(len(b))}
	a.end = max(a.end, at+int64(len(b)))
	if a.stored[number] && !a.isHeld(number) {
		return nil, nil
	}
	p := a.open[number]
	if p == nil {
		p = &openPart{store: a.store}
		a.open[number] = p
	}
	if err := p.write(within.From, b); err != nil {
		return nil, err
	}
	p.have = p.have.With(within)
	p.unpassed = p.unpassed.With(within)
	a.writes++
	p.used = a.writes
	part := a.part(number, a.draft.size)
	if a.isHeld(number) || p.have.Prefix() < part.Size {
		return nil, nil
	}
	delete(a.open, number)
	a.stored[number] = true
	begun := make(chan struct{})
	end := a.sending.begin() // under the lock, so that Sync finds the bytes in one place or the other
	go func() { end(a.send(part, p, begun)) }()
	return begun, nil
}

func (a *assembly) send(part storage.Part, p *openPart, begun chan struct{}) error {
	defer p.free()
	a.slots <- struct{}{}
	defer func() { <-a.slots }()
	close(begun)
	err := a.putPart(a.sending.life, part, p.content(0, part.Size))
	if err == nil {
		a.mu.Lock()
		defer a.mu.Unlock()
		a.sent = append(a.sent, part.Number)
	}
	return err
}

// putPart sends a part of the upload.
func (a *assembly) putPart(ctx context.Context, p storage.Part, content storage.Content) error {
	need := Need{Name: a.draft.name, Write: true, Upload: a.draft.id, Part: p}
	got, err := a.store.sendPut(ctx, need, whole{size: p.Size, content: content})
	switch {
	case err != nil:
		return err
	case !got.OK():
		return a.draft.lost(a.store.explain(ctx, need, got))
	case got.Header.Get("ETag") == "": // a block of Azure has none
		return nil
	}
	return a.tell(ctx, p, got.Header.Get("ETag"))
}

// learn notes parts that the store has, and drops their pieces.
func (a *assembly) learn(numbers []int) {
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, number := range numbers {
		a.stored[number] = true
		if p := a.open[number]; p != nil && !a.isHeld(number) {
			p.free()
			delete(a.open, number)
		}
	}
}

// reset drops all pieces. Parts in the store stay: every attempt of a job writes the same bytes to them, and Commit
// leaves out those beyond the end.
func (a *assembly) reset() {
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, p := range a.open {
		p.free()
	}
	clear(a.open)
	a.end = 0
}

func (a *assembly) close() {
	a.sending.stop()
	a.reset()
}
