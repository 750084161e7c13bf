package sink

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
	early  map[int]kernels.Rows // by first row
	spill  *scratch.Spill       // has their segments
	buffer []byte
	err    error // of put, which all later calls return

	ahead   int           // by how many rows a tile may be early
	waiting []waitingTile // from top to bottom
}

// waitingTile is a tile that is not due yet.
type waitingTile struct {
	top int
	due chan<- struct{}
}

// expect begins an epoch with the given feeds.
func (o *order) expect(feeds []*feed, ahead int) {
	o.ahead, o.waiting = ahead, nil
	for _, f := range feeds {
		f.due = make(chan struct{}, len(f.tiles))
		for _, tile := range f.tiles {
			o.waiting = append(o.waiting, waitingTile{tile.Lo, f.due})
		}
	}
	slices.SortFunc(o.waiting, func(a, b waitingTile) int { return a.top - b.top })
	o.admit()
}

// admit tells the feeds which tiles have become due. A tile is due, and the head may take it, when
// it begins at most o.ahead rows below the first unwritten row.
func (o *order) admit() {
	for ; len(o.waiting) > 0 && o.waiting[0].top <= o.next+o.ahead; o.waiting = o.waiting[1:] {
		o.waiting[0].due <- struct{}{}
	}
}

// put writes a segment and the early ones that follow it, or keeps a copy if it is early itself.
func (o *order) put(rows kernels.Rows, segment []byte, write func(kernels.Rows, []byte) error) (err error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.err != nil {
		return o.err
	}
	defer func() { o.err = err }()

	if rows.Lo != o.next {
		o.early[rows.Lo] = rows
		return o.spill.Put(rows.Lo, segment)
	}
	err = write(rows, segment)
	for o.next = rows.Hi; err == nil && o.early[o.next].Len() > 0; o.next = rows.Hi {
		rows = o.early[o.next]
		if o.buffer, err = o.spill.Read(o.buffer[:0], rows.Lo, 0); err == nil {
			err = write(rows, o.buffer)
		}
		delete(o.early, rows.Lo)
		o.spill.Drop(rows.Lo)
	}
	if err == nil {
		o.admit()
	}
	return err
}
