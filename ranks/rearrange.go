package ranks

import (
	"context"
	"slices"

	"golang.org/x/sync/errgroup"

	"halorun/comm"
	"halorun/internal/rowbuf"
	"halorun/internal/rowset"
	"halorun/kernels"
	"halorun/ranks/meter"
)

// rearrangedBytes returns how many bytes a thread rearranges at once, unless a row is larger. More
// bytes mean longer pieces of the input's rows, which are faster to read from a scratch file.
func (j Job) rearrangedBytes() int64 {
	const least, most = 4 << 20, 32 << 20
	if j.Memory == 0 {
		return most
	}
	return min(max(least, j.Memory/16), most)
}

// rearrangedRows returns the number of rows that a thread rearranges at once.
func (j Job) rearrangedRows(in kernels.Shape) int {
	most := 256 // longer pieces are hardly faster in memory
	if j.Memory > 0 {
		most = 2048 // each piece of a scratch file takes a system call
	}
	return min(max(1, int(j.rearrangedBytes())/in.RowBytes()), most, in.Height)
}

// openRearranged returns a reader for each thread of a stage that rearranges its input, as a
// rotation does. A rank reads the areas whose rows it has, and receives the others.
func (r *Rank) openRearranged(ctx context.Context, g *errgroup.Group, st kernels.Stage, reads [][]kernels.Rows, s supply) []*threadReader {
	op, source := st.Rearrange.Op.(kernels.Rearranged), st.Rearrange.In
	has := func(rank int, a kernels.Area) bool { return s.owned[rank].Has(a.Rows) }
	if s.withAreas == nil {
		s.withAreas = func(use func() error) error { return use() }
	}
	var lent rowbuf.Pool
	lend := func(_ context.Context, q comm.Rect) ([][]byte, error) {
		defer r.meter.Time(meter.Compute)()
		dst := lent.Get(int(q.Y1-q.Y0), int(q.X1-q.X0))
		a := kernels.Area{
			Rows: kernels.Rows{Lo: int(q.Y0), Hi: int(q.Y1)}, Columns: kernels.Rows{Lo: int(q.X0) / source.Channels, Hi: int(q.X1) / source.Channels},
		}
		return dst, s.withAreas(func() error {
			rows := slices.Clone(dst)
			err := s.area(a, rows)
			for i := range dst {
				copy(dst[i], rows[i])
			}
			return err
		})
	}
	readers := make([]*threadReader, r.plan.Threads)
	for thread := range readers {
		if s.turned != nil {
			readers[thread] = &threadReader{supply: s, meter: r.meter, received: s.turned()}
			continue
		}
		runsOf := func(rank int) []kernels.Rows {
			return rowset.Cut(reads[rank*r.plan.Threads+thread], r.job.rearrangedRows(st.In))
		}
		flow := comm.Flow{Have: s.have}
		for to := range r.world.Size() {
			if s.owned[to].Len() == source.Height {
				continue
			}
			for _, c := range runsOf(to) {
				for _, b := range op.Blocks(c) {
					if !b.In.Empty() && !has(to, b.In) {
						flow.Need = append(flow.Need, comm.Placed{Rank: to, Rect: comm.Rect{
							Y0: int64(b.In.Rows.Lo), Y1: int64(b.In.Rows.Hi),
							X0: int64(b.In.Columns.Lo * source.Channels), X1: int64(b.In.Columns.Hi * source.Channels),
						}})
					}
				}
			}
		}
		mover := r.world.NewMover(r.world.Tag(), flow, lend)
		mover.Done = lent.Put
		g.Go(func() error { return mover.Serve(ctx) })
		fetched := 0
		area := func(a kernels.Area, dst [][]byte) error {
			if has(r.world.Rank(), a) {
				return s.area(a, dst)
			}
			fetched++
			return mover.Fetch(ctx, fetched-1, dst)
		}
		rearranged, mine := st.Rearranged(r.tally.watcher.WatchAreas(st, area)), runsOf(r.world.Rank())
		read := func(y int, rows [][]byte) error { return s.withAreas(func() error { return rearranged(y, rows) }) }
		readers[thread] = &threadReader{supply: s, meter: r.meter, received: read}

		// Whole rows that this rank has gain nothing by being rearranged many at a time.
		first := op.Blocks(rowset.One(0))[0].In
		if first.Rows.Len() != 1 || first.Columns.Len() < source.Width || s.owned[r.world.Rank()].Len() < source.Height {
			readers[thread].received = bufferedReader(ctx, g, mine, st.In.RowBytes(), true, func(i int, rows [][]byte) error {
				return read(mine[i].Lo, rows)
			})
		}
	}
	return readers
}
