package ranks

import (
	"context"
	"fmt"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"halorun/comm"
	"halorun/internal/recipe/compute"
	"halorun/internal/rowset"
	"halorun/kernels"
	"halorun/ranks/meter"
)

// halo returns the supplier of the stage after a decision. The decision's rows are spread over the
// ranks. Each thread receives the rows that its tiles need and its own rank does not have.
func (r *Rank) halo(stage int) supplier {
	d := r.decisions[stage].Decision
	plan, rowBytes := r.plan.Stages[stage], r.part.Image.Stages[stage].Out.RowBytes()
	read := func(y int, dst [][]byte) error { return compute.EachRow(y, dst, d.Row) }
	owned := make([]rowset.Set, r.world.Size())
	for rank := range owned {
		owned[rank] = plan.RowsOf(rank, r.plan.Threads)
	}
	s := supply{
		owned: owned, rowBytes: rowBytes,
		read: func(int) kernels.Reader { return read },
		have: placements(plan, r.plan.Threads, rowBytes),
		kind: meter.Halo, step: "halo",
		readForPeer: func(y int, dst [][]byte) error {
			defer r.meter.Time(meter.Compute)()
			return read(y, dst)
		},
		area: compute.AreaOf(d),
	}
	return func(ctx context.Context, use func(context.Context, supply) error) error {
		if r.image.HasTable() && !r.part.Image.HasTable() { // the tables of planes need INPUT
			return r.withInput(ctx, func(ctx context.Context) error { return use(ctx, s) })
		}
		return use(ctx, s)
	}
}

// peers implements kernels.Peers for the decision of a stage.
type peers struct {
	ctx    context.Context
	r      *Rank
	tag    comm.Tag
	links  []border
	waited atomic.Int64 // nanoseconds in the methods below, of which Send may run beside Receive
}

// border lists the rows of this rank that are next to rows of another rank.
type border struct {
	rank   int
	mine   []int // rows of this rank, from top to bottom
	theirs []int // the adjacent row of the other rank, for each row in mine
}

// newPeers finds this rank's borders in the plan of the given stage.
func (r *Rank) newPeers(ctx context.Context, stage int) *peers {
	p := &peers{ctx: ctx, r: r, tag: r.world.Tag()}
	runs := r.plan.Stages[stage].SortedRuns(r.plan.Threads)
	at := make(map[int]int)
	meet := func(other, mine, theirs int) {
		i, ok := at[other]
		if !ok {
			i = len(p.links)
			at[other] = i
			p.links = append(p.links, border{rank: other})
		}
		p.links[i].mine = append(p.links[i].mine, mine)
		p.links[i].theirs = append(p.links[i].theirs, theirs)
	}
	self := r.world.Rank()
	for i := 1; i < len(runs); i++ {
		above, below := runs[i-1], runs[i]
		switch {
		case above.Rank == below.Rank:
		case above.Rank == self:
			meet(below.Rank, above.Rows.Hi-1, below.Rows.Lo)
		case below.Rank == self:
			meet(above.Rank, below.Rows.Lo, above.Rows.Hi-1)
		}
	}
	return p
}

// wait measures the time until stop is called and counts it as halo exchange.
func (p *peers) wait() (stop func()) {
	began := time.Now()
	return func() {
		d := time.Since(began)
		p.waited.Add(int64(d))
		p.r.meter.Add(meter.Halo, d)
	}
}

// SwapBorders implements kernels.Peers.
func (p *peers) SwapBorders(row func(y int) ([]byte, error), absorb func(y int, b []byte) error) error {
	defer p.wait()()
	sent, received := make([][][]byte, len(p.links)), make([][]byte, len(p.links))
	for i, l := range p.links {
		sent[i] = make([][]byte, len(l.mine))
		size := 0
		for j, y := range l.mine {
			var err error
			if sent[i][j], err = row(y); err != nil {
				return err
			}
			size += len(sent[i][j])
		}
		received[i] = make([]byte, size)
	}
	g, ctx := errgroup.WithContext(p.ctx)
	for i, l := range p.links {
		g.Go(func() error { return p.r.world.Send(ctx, l.rank, p.tag, sent[i]...) })
		g.Go(func() error {
			n, err := p.r.world.Recv(ctx, l.rank, p.tag, received[i])
			if size := len(received[i]); err == nil && n != size {
				err = fmt.Errorf("rank %d sent %d bytes of border rows, want %d", l.rank, n, size)
			}
			return err
		})
	}
	if err := g.Wait(); err != nil {
		return err
	}
	for i, l := range p.links {
		each := len(received[i]) / len(l.theirs)
		for j, y := range l.theirs {
			if err := absorb(y, received[i][j*each:(j+1)*each]); err != nil {
				return err
			}
		}
	}
	return nil
}

var _ kernels.Team = (*peers)(nil)

func (p *peers) Context() context.Context { return p.ctx }
func (p *peers) Lanes() int               { return p.r.plan.Threads }
func (p *peers) Place() (rank, ranks int) { return p.r.world.Rank(), p.r.world.Size() }

// Send implements kernels.Team.
func (p *peers) Send(to int, b []byte) error {
	defer p.wait()()
	return p.r.world.Send(p.ctx, to, p.tag, b)
}

// Receive implements kernels.Team.
func (p *peers) Receive(from, limit int) ([]byte, error) {
	defer p.wait()()
	return p.r.world.RecvBytes(p.ctx, from, p.tag, limit)
}

// Any implements kernels.Peers.
func (p *peers) Any(cond bool) (bool, error) {
	defer p.wait()()
	v := []int64{0}
	if cond {
		v[0] = 1
	}
	err := comm.Allreduce(p.ctx, p.r.world.World, v, comm.Max)
	return v[0] != 0, err
}

// Sum implements kernels.Peers.
func (p *peers) Sum(v []int64) error {
	defer p.wait()()
	return comm.Allreduce(p.ctx, p.r.world.World, v, comm.Sum)
}
