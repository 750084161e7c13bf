package stitch

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"sync"
	"sync/atomic"

	"golang.org/x/sync/errgroup"

	"halorun/internal/spill"
	"halorun/kernels/label"
)

// Labels holds the blocks of one rank. Call Put for each of them from one goroutine, then Resolve once, and then Row
// and Spans from any number of goroutines.
type Labels struct {
	grid    Grid
	store   spill.Allocator
	strips  []strip // of the whole volume
	local   []int   // the numbers of this rank's strips
	readers sync.Pool

	count  uint32
	counts Counts
}

// Counts has the numbers of the objects that may differ from those of the whole image.
type Counts struct {
	// Large objects reach the end of the halo of a block that has pixels of them.
	Large int64 `json:"large"`
	// A block saw pixels of a Disputed object in another block, which did not give them to that object.
	Disputed int64 `json:"disputed"`
}

// Plus returns the sums. nil means that nothing was counted.
func (c *Counts) Plus(o *Counts) *Counts {
	if c == nil || o == nil {
		return cmp.Or(c, o)
	}
	return &Counts{c.Large + o.Large, c.Disputed + o.Disputed}
}

// strip is a row of blocks.
type strip struct {
	rank   int
	blocks []block // nil if this rank needs nothing of them
	// rows first has the number of inner parts that begin in each row, and then that of all objects that begin before it.
	rows   spill.Region // of uint32
	panels []panel
}

// block is empty if it was skipped. Of another rank's block it has only the rim.
type block struct {
	rim, core spill.Region
	seams     spill.Region // its summary, and then the labels of its parts at seams
}

// Team is the ranks of a job.
type Team interface {
	label.Post
	// Sum replaces each element by its sum over all ranks.
	Sum([]int64) error
}

// mostLanes limits the goroutines of Resolve, and so their memory. The function takes far longer.
const mostLanes = 4

// threads returns the most goroutines of Resolve, and about how much memory either they or Pack need for windows.
func (g Grid) threads() (threads int, bytes int64) {
	const mostBytes = 64 << 20
	padded := int64(g.BlockWidth+2*g.Halo) * int64(g.BlockHeight+2*g.Halo) * int64(g.Layout().Thick+2*g.HaloZ)
	if g.Planes <= 1 {
		return mostLanes, 4 * padded
	}
	// In a volume two windows share so much that a comparison needs as much memory as Pack.
	most := min(max(1, mostBytes/(4*padded)), mostLanes)
	return int(most), most * 4 * padded
}

// WorkBytes returns about how much memory Pack and Resolve need beside that of Labels.
func (g Grid) WorkBytes() int64 {
	layout := g.Layout()
	_, windows := g.threads()
	slab := 2 * 4 * int64(layout.Thick) * int64(g.Height) // see joiner
	return windows + slab + min(2*mostLanes*panelSpans, int64(g.Width)*int64(layout.Len()))*spanBytes
}

// New returns empty Labels for some rows with the numbers of g.Layout, which must be sorted, and be whole rows of
// blocks. What exceeds the memory goes to a scratch file, unless scratch is nil.
func New(g Grid, rows []label.Rows, memory int64, scratch func() (label.File, error)) *Labels {
	l := &Labels{grid: g, store: spill.Allocator{Limit: memory, Create: scratch}, strips: make([]strip, g.deep()*g.down())}
	l.readers.New = func() any { return new(reader) }
	for _, run := range rows {
		for number := run.Lo; number < run.Hi; {
			s, row := g.stripAt(number)
			l.local, l.strips[s].blocks = append(l.local, s), make([]block, g.across())
			number += g.firstCore(s).rows() - row
		}
	}
	return l
}

// Put stores a block as a Packer has packed it. A block that is left out has no objects.
func (l *Labels) Put(number int, packed []byte) error {
	b := &l.strips[number/l.grid.across()].blocks[number%l.grid.across()]
	rim, core, err := cut(packed)
	if err == nil {
		b.rim, err = l.store.Keep(rim)
	}
	if err == nil {
		b.core, err = l.store.Keep(core)
	}
	return err
}

// Resolve computes the labels together with all other ranks, in the given number of goroutines. team is nil if this
// rank has all rows.
func (l *Labels) Resolve(ctx context.Context, threads int, team Team) error {
	if int64(l.grid.Layout().Len()) > math.MaxUint32 { // see node
		return fmt.Errorf("cannot label a volume of %d rows in all planes; crop it", l.grid.Layout().Len())
	}
	m := &mail{ctx: ctx, Labels: l, team: team}
	if team != nil {
		if err := m.passRims(); err != nil {
			return err
		}
	}
	if err := l.eachStrip(ctx, threads, (*worker).summarise); err != nil {
		return err
	}
	for _, s := range l.strips {
		for i := range s.blocks {
			l.store.Release(&s.blocks[i].rim)
		}
	}
	if err := m.number(); err != nil {
		return err
	}
	return l.eachStrip(ctx, threads, (*worker).label)
}

// worker is the memory of a goroutine in Resolve.
type worker struct {
	ctx context.Context
	*Labels
	summariser
	labeller
}

func (l *Labels) eachStrip(ctx context.Context, threads int, do func(w *worker, strip int) error) error {
	g, ctx := errgroup.WithContext(ctx)
	var taken atomic.Int64
	most, _ := l.grid.threads()
	for range min(threads, most, len(l.local)) {
		g.Go(func() (err error) {
			w := &worker{ctx: ctx, Labels: l}
			w.indexes = make(map[[2]int]int)
			for i := int(taken.Add(1)); i <= len(l.local) && err == nil; i = int(taken.Add(1)) {
				err = do(w, l.local[i-1])
			}
			return err
		})
	}
	return g.Wait()
}

// Count returns the number of objects of all ranks.
func (l *Labels) Count() uint32 { return l.count }

// Counts returns the counts of all ranks.
func (l *Labels) Counts() Counts { return l.counts }

// Bytes returns the memory that the blocks occupy.
func (l *Labels) Bytes() int64 { return l.store.Bytes() }

// Close releases the scratch file.
func (l *Labels) Close() { l.store.Close() }
