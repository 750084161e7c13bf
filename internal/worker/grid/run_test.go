package grid

import (
	"bytes"
	"context"
	"errors"
	"math/rand/v2"
	"os"
	"slices"
	"testing"

	"golang.org/x/sync/errgroup"

	"halorun/internal/rowbuf"
	"halorun/internal/scratch"
	"halorun/internal/shared"
	"halorun/internal/spill"
	"halorun/internal/testutil/testsample"
	"halorun/internal/worker"
	"halorun/kernels"
)

// each returns a Call that computes one block after the other.
func each(one func(context.Context, kernels.UserCode, worker.Block, []byte) (worker.Result, error)) Call {
	return func(ctx context.Context, code kernels.UserCode, blocks []worker.Block, results [][]byte) (all []worker.Result, err error) {
		all = make([]worker.Result, len(blocks))
		for i := 0; i < len(blocks) && err == nil; i++ {
			all[i], err = one(ctx, code, blocks[i], results[i])
		}
		return all, err
	}
}

// computed returns the result of an op for the rows of an image.
func computed(t *testing.T, op *kernels.Grid, rows [][]byte, c Config) [][]byte {
	t.Helper()
	g, ctx := errgroup.WithContext(t.Context())
	c.Life, c.Scratch = ctx, scratch.InMemory
	blocks, got := New(op, c), rowbuf.New(len(rows), op.Out.RowBytes())
	defer blocks.Close()
	run := blocks.Start([]kernels.Rows{{Hi: len(rows)}}, nil)
	g.Go(func() error {
		return run.Load(ctx, FromRows(func(y int, dst [][]byte) error {
			for i := range dst {
				copy(dst[i], rows[y+i])
			}
			return nil
		}), true)
	})
	g.Go(func() error { return run.Work(ctx) })
	g.Go(func() error { return run.Reader(ctx, func() {})(0, got) })
	if err := g.Wait(); err != nil {
		t.Fatal(err)
	}
	if err := run.Release(len(rows)); err != nil || blocks.store.Bytes() != 0 {
		t.Errorf("%d bytes are still in use (%v)", blocks.store.Bytes(), err)
	}
	return got
}

// For any memory and batches, each block that is not skipped is computed once from the reflected image, and the others
// are 0.
func TestAnyMemoryAndBatch(t *testing.T) {
	t.Parallel()
	rng := rand.New(rand.NewPCG(testsample.Seed(t), 1))
	for range 200 {
		shape := kernels.Shape{Width: 1 + rng.IntN(40), Height: 1 + rng.IntN(40), Channels: 1}
		code := kernels.UserCode{Bands: 1, Block: 2 + rng.IntN(12), Halo: rng.IntN(1 << rng.IntN(5)), Batch: rng.IntN(6)}
		op, rows := kernels.Holes{}.NewGrid(code, shape, kernels.Pixel{}, nil), rowbuf.New(shape.Height, shape.Width)
		for i := range shape.Width * shape.Height {
			rows[i/shape.Width][i%shape.Width] = byte(1 + rng.IntN(255))
		}
		glass, left := rng.Float64(), make(map[int]bool)
		for block := range op.Across() * op.Down() {
			op.Skipped = append(op.Skipped, rng.Float64() < glass*glass)
			left[block] = !op.Skips(block)
		}
		check := each(func(_ context.Context, _ kernels.UserCode, b worker.Block, result []byte) (worker.Result, error) {
			block := b.Y/op.Height*op.Across() + b.X/op.Width
			for i, v := range b.Samples {
				y, x := op.Border().At(b.Y-code.Halo+i/b.Width, shape.Height), op.Border().At(b.X-code.Halo+i%b.Width, shape.Width)
				if v != rows[y][x] || !left[block] {
					t.Errorf("%v, %+v: block %d is wrong or not wanted", shape, code, block)
					break
				}
			}
			left[block] = false
			copy(result, b.Samples)
			return worker.Result{}, nil
		})
		call := func(ctx context.Context, code kernels.UserCode, blocks []worker.Block, results [][]byte) ([]worker.Result, error) {
			differs := func(b worker.Block) bool { return b.Width != blocks[0].Width || b.Height != blocks[0].Height }
			if len(blocks) > max(1, code.Batch) || slices.ContainsFunc(blocks, differs) {
				t.Errorf("%v, %+v: a batch has %d blocks, or several sizes", shape, code, len(blocks))
			}
			return check(ctx, code, blocks, results)
		}
		got := computed(t, op, rows, Config{Call: call, Memory: rng.Int64N(1 << rng.IntN(16))})
		for block := range left {
			if a := op.Area(block); op.Skips(block) {
				for _, row := range rows[a.Rows.Lo:a.Rows.Hi] {
					clear(row[a.Columns.Lo:a.Columns.Hi])
				}
			}
		}
		if !slices.EqualFunc(got, rows, bytes.Equal) {
			t.Fatalf("%v, %+v: the result differs", shape, code)
		}
	}
}

// Progress is reported while a result moves to the scratch file, and that result is whole afterwards.
func TestProgressWhileSpilling(t *testing.T) {
	t.Parallel()
	op := kernels.Holes{}.NewGrid(kernels.UserCode{Bands: 1, Block: 4}, kernels.Shape{Width: 4, Height: 4, Channels: 1}, kernels.Pixel{}, nil)
	var g *Grid
	unlocked := false
	g = New(op, Config{Memory: 1 << 20, Scratch: func() (*os.File, error) {
		unlocked = g.mu.TryLock()
		if unlocked {
			g.mu.Unlock()
		}
		return scratch.InMemory()
	}})
	defer g.Close()
	if err := errors.Join(g.Put(0, []byte("result")), g.Rest()); err != nil || !unlocked || g.store.Bytes() != 0 {
		t.Fatalf("unlocked: %v; %d bytes in memory; %v", unlocked, g.store.Bytes(), err)
	}
	err := g.Give(t.Context(), 0, func(result []byte) error {
		if string(result) != "result" {
			t.Errorf("got %q", result)
		}
		return nil
	})
	if err != nil {
		t.Error(err)
	}
}

// Nothing else would free shared memory.
func TestCloseReturnsAllMemory(t *testing.T) {
	op := kernels.Holes{}.NewGrid(kernels.UserCode{Bands: 1, Block: 256}, kernels.Shape{Width: 512, Height: 256, Channels: 1}, kernels.Pixel{}, nil)
	g := New(op, Config{Memory: 1 << 20, Scratch: scratch.InMemory})
	kept, ofLateCall := g.store.buffer(op.BatchBytes()), g.store.buffer(op.BatchBytes())
	if shared.Find(kept) == nil {
		t.Skip("this system shares no memory")
	}
	g.results[0] = &result{Region: spill.InMemory(kept), done: true}
	g.Close()
	g.store.recycle(ofLateCall)

	for _, former := range [][]byte{kept, ofLateCall} {
		again := shared.Get(op.BatchBytes())
		defer shared.Put(again)
		if &again[0] != &former[0] {
			t.Error("a buffer is not used again")
		}
	}
}
