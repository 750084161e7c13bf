package ranks

import (
	"slices"
	"sync"

	"halorun/internal/scratch"
	"halorun/kernels"
)

// order puts the segments of an OUTPUT in order. It keeps those that arrive early, also from one epoch
// to the next, and limits how early they arrive.
type order struct {
	mu     sync.Mutex
	next   int                  // the first row that is not written
	early  map[int]earlySegment // by first row
	bytes  int64                // of early segments in memory
	room   int64                // their limit
	heap   scratch.Heap         // has the other early segments
	buffer []byte

	ahead   int           // as in StagePlan
	waiting []waitingTile // from top to bottom
}

type earlySegment struct {
	rows     kernels.Rows
	bytes    []byte // nil if it is in the scratch file
	at, size int64
}

// waitingTile is a tile that is not due yet.
type waitingTile struct {
	top int
	due chan<- struct{}
}

// expect begins an epoch with the given feeds.
func (o *order) expect(feeds []*feed, ahead int, room int64) {
	o.ahead, o.room, o.waiting = ahead, room, nil
	for _, f := range feeds {
		f.due = make(chan struct{}, len(f.tiles))
		for _, tile := range f.tiles {
			o.waiting = append(o.waiting, waitingTile{tile.Lo, f.due})
		}
	}
	slices.SortFunc(o.waiting, func(a, b waitingTile) int { return a.top - b.top })
	o.admit()
}

func (o *order) admit() {
	for ; len(o.waiting) > 0 && o.waiting[0].top <= o.next+o.ahead; o.waiting = o.waiting[1:] {
		o.waiting[0].due <- struct{}{}
	}
}

// put writes a segment and the early ones that follow it, or keeps a copy if it is early itself.
func (o *order) put(rows kernels.Rows, segment []byte, write func(kernels.Rows, []byte) error) error {
	o.mu.Lock()
	defer o.mu.Unlock()
	if rows.Lo != o.next {
		return o.keep(rows, segment)
	}
	for {
		if err := write(rows, segment); err != nil {
			return err
		}
		o.next = rows.Hi
		e, ok := o.early[o.next]
		if !ok {
			o.admit()
			return nil
		}
		delete(o.early, o.next)
		if rows, segment, o.bytes = e.rows, e.bytes, o.bytes-int64(len(e.bytes)); segment == nil {
			o.buffer = slices.Grow(o.buffer[:0], int(e.size))
			segment = o.buffer[:e.size]
			if _, err := o.heap.ReadAt(segment, e.at); err != nil {
				return err
			}
			o.heap.Free(e.at, e.size)
		}
	}
}

func (o *order) keep(rows kernels.Rows, segment []byte) (err error) {
	e := earlySegment{rows: rows, size: int64(len(segment))}
	if o.bytes+e.size <= o.room {
		e.bytes, o.bytes = slices.Clone(segment), o.bytes+e.size
	} else if e.at, err = o.heap.Alloc(e.size); err == nil {
		_, err = o.heap.WriteAt(segment, e.at)
	}
	if err == nil {
		o.early[rows.Lo] = e
	}
	return err
}
