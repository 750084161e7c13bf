package ranks_test

import (
	"context"
	"hash/crc32"
	"path/filepath"
	"sync/atomic"
	"testing"

	"golang.org/x/sync/errgroup"

	"halorun/internal/recipe"
	"halorun/internal/rowbuf"
	"halorun/kernels"
	"halorun/ranks"
	"halorun/ranks/group"
	"halorun/ranks/plan"
	"halorun/ranks/sink"
)

// checksum is a sink that writes no file. It adds up a checksum of each row on its rank, and of all ranks at the end.
type checksum struct {
	group *group.Group
	sum   atomic.Int64
	total *int64 // the head sets it
}

func rowSum(y int, row []byte) int64 { return int64(crc32.Update(uint32(y), crc32.IEEETable, row)) }

func (c *checksum) Open(_ context.Context, g *group.Group, _ bool) (plan.Output, error) {
	c.group = g
	c.sum.Store(0) // it reports no rows as done, so each plan has all of them
	return plan.Output{}, nil
}

func (c *checksum) Follow(context.Context, *plan.Plan) error { return nil }

func (c *checksum) Write(ctx context.Context, start sink.Threads) error {
	g, ctx := errgroup.WithContext(ctx)
	start(ctx, g, func(_ int, tile kernels.Rows, rows [][]byte) ([][]byte, error) {
		for i, row := range rows[:tile.Len()] {
			c.sum.Add(rowSum(tile.Lo+i, row))
		}
		return rows, nil
	})
	return g.Wait()
}

func (c *checksum) Finish(ctx context.Context) error {
	sums, err := group.Gather(ctx, c.group, c.sum.Load())
	for _, sum := range sums {
		*c.total += sum
	}
	return err
}

func (c *checksum) Close() {}

// A new kind of OUTPUT needs nothing but the interface, and gets each row once.
func TestToySink(t *testing.T) {
	t.Parallel()
	const width, height = 61, 83
	in := filepath.Join(t.TempDir(), "in.ppm")
	testImage(t, in, width, height, 3, 1)
	job := ranks.Job{Input: ranks.File{Name: in, Path: in}, Recipe: recipe.Recipe{Ops: []string{"blur:size=5", "edges"}, Format: "raw"}}
	var want int64
	for y, row := range rowbuf.In(run(t, job, setup{size: 1}), height, width) {
		want += rowSum(y, row)
	}
	for _, s := range []setup{{size: 1}, {size: 3, threads: 2, tileRows: 7}, {size: 2, head: 2, private: true}} {
		var got int64
		job.Sink = func(sink.Config) sink.Sink { return &checksum{total: &got} }
		if file := run(t, job, s); got != want || len(file) > 0 {
			t.Errorf("%+v: checksum %d, want %d; OUTPUT has %d bytes", s, got, want, len(file))
		}
	}
}
