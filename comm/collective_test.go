package comm_test

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"go.uber.org/goleak"

	"halorun/comm"
	"halorun/comm/commtest"
	"halorun/internal/testutil/testsample"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// sizes returns awkward message lengths for n ranks. With few ranks, some of them need several
// frames.
func sizes(n int, large bool) []int {
	s := []int{0, 1, 8, 47, 1021}
	if large {
		s = append(s, 65537)
	}
	if large && n <= 3 {
		s = append(s, 1<<18, 1<<18+1, 1<<20+3)
	}
	return s
}

// pattern returns n bytes that are unique for this rank and place. Nothing else can see them
// yet, and the race detector would spend more time here than on the messages.
//
//go:norace
func pattern(rank, place, n int) []byte {
	b, state := make([]byte, n+8), rand.NewPCG(uint64(rank), uint64(place)).Uint64()|1
	for i := 0; i < n; i += 8 {
		state ^= state << 13 // Marsaglia's xorshift
		state ^= state >> 7
		state ^= state << 17
		binary.LittleEndian.PutUint64(b[i:], state)
	}
	return b[:n:n]
}

func same(what string, got, want []byte) error {
	if !bytes.Equal(got, want) {
		return fmt.Errorf("%s: %d bytes differ from the %d expected", what, len(got), len(want))
	}
	return nil
}

// lengths returns a length for every rank. Some of them are 0.
func lengths(n, size int) []int {
	out := make([]int, n)
	for i := range out {
		out[i] = size * ((i + 2) % 3)
	}
	return out
}

// everyCollective compares each collective call with its plain definition.
func everyCollective(ctx context.Context, w *comm.World, size int) error {
	n, rank := w.Size(), w.Rank()
	if err := w.Barrier(ctx); err != nil {
		return err
	}
	for _, root := range slices.Compact([]int{0, n / 2, n - 1}) {
		want := pattern(root, size, size)
		buf := make([]byte, size)
		if rank == root {
			copy(buf, want)
		}
		if err := w.Bcast(ctx, root, buf); err != nil {
			return err
		}
		if err := same("bcast", buf, want); err != nil {
			return err
		}
		var in []byte
		if rank == root {
			in = want
		}
		out, err := w.BcastBytes(ctx, root, in, size)
		if err != nil {
			return err
		}
		if err := same("bcast bytes", out, want); err != nil {
			return err
		}

		ls := lengths(n, size)
		all := make([][]byte, n)
		for i := range all {
			all[i] = pattern(i, root, ls[i])
		}
		var parts [][]byte
		if rank == root {
			parts = all
		}
		mine := make([]byte, ls[rank])
		if err := w.Scatterv(ctx, root, parts, mine); err != nil {
			return err
		}
		if err := same("scatter", mine, all[rank]); err != nil {
			return err
		}
		back := make([][]byte, n)
		for i := range back {
			back[i] = make([]byte, ls[i])
		}
		if err := w.Gatherv(ctx, root, mine, back); err != nil {
			return err
		}
		loose, err := w.GatherBytes(ctx, root, mine, 2*size)
		if err != nil {
			return err
		}
		if rank == root {
			for i := range all {
				if err := errors.Join(same("gather", back[i], all[i]), same("gather bytes", loose[i], all[i])); err != nil {
					return err
				}
			}
		} else if loose != nil {
			return errors.New("gather bytes gives something to a rank that is not root")
		}
		part, err := w.ScatterBytes(ctx, root, loose, 2*size)
		if err != nil {
			return err
		}
		if err := same("scatter bytes", part, all[rank]); err != nil {
			return err
		}
		every, err := w.Allgather(ctx, mine)
		if err != nil {
			return err
		}
		for i := range all {
			if err := same("allgather", every[i], all[i]); err != nil {
				return err
			}
		}
	}
	return reductions(ctx, w, size/8)
}

// addValues adds a rank's numbers, which have very different sizes. No other goroutine can see sums.
//
//go:norace
func addValues(sums []float64, rank int) {
	noise := pattern(rank, 7, 8*len(sums))
	for i := range sums {
		bits := binary.LittleEndian.Uint64(noise[8*i:])
		sums[i] += float64(int64(bits)) / float64(uint64(1)<<(bits%60))
	}
}

// reductions checks Allreduce, including floating-point sums that depend on the order.
func reductions(ctx context.Context, w *comm.World, count int) error {
	got, want := make([]float64, count), make([]float64, count)
	addValues(got, w.Rank())
	for rank := range w.Size() {
		addValues(want, rank)
	}
	if err := comm.Allreduce(ctx, w, got, comm.Sum); err != nil {
		return err
	}
	if !slices.Equal(got, want) {
		return errors.New("allreduce: the sums are not those in rank order")
	}
	small := []int8{int8(w.Rank()), -int8(w.Rank())}
	if err := comm.Allreduce(ctx, w, small[:1], comm.Max); err != nil {
		return err
	}
	if err := comm.Allreduce(ctx, w, small[1:], comm.Min); err != nil {
		return err
	}
	if last := int8(w.Size() - 1); small[0] != last || small[1] != -last {
		return fmt.Errorf("allreduce: max and min %v", small)
	}
	return nil
}

// TestCollectives checks every number of ranks up to 9. A sample has the large messages only for three of them.
func TestCollectives(t *testing.T) {
	withLarge := testsample.Cover(t, []int{2, 3, 4, 5, 6, 7, 8, 9}, func(n int) []string { return []string{fmt.Sprint(n <= 3)} })
	for _, memory := range []bool{false, true} {
		for n := 1; n <= 9; n++ {
			if memory && n%3 != 2 {
				continue
			}
			t.Run(fmt.Sprintf("memory=%t/n=%d", memory, n), func(t *testing.T) {
				commtest.Run(t, n, commtest.Options{Memory: memory}, func(ctx context.Context, w *comm.World) error {
					for _, size := range sizes(n, n == 1 || slices.Contains(withLarge, n)) {
						if err := everyCollective(ctx, w, size); err != nil {
							return fmt.Errorf("%d bytes: %w", size, err)
						}
					}
					return nil
				})
			})
		}
	}
}

// TestCollectivesWithoutBuffering checks that no collective call relies on messages being stored
// for their receiver.
func TestCollectivesWithoutBuffering(t *testing.T) {
	for n := 2; n <= 9; n++ {
		o := commtest.Options{Config: func(c *comm.Config) { c.EagerLimit = -1 }}
		commtest.Run(t, n, o, func(ctx context.Context, w *comm.World) error {
			return errors.Join(everyCollective(ctx, w, 0), everyCollective(ctx, w, 1021))
		})
	}
}

func TestCollectivesUnderDelay(t *testing.T) {
	for seed := range uint64(3) {
		o := commtest.Options{
			Faults: &commtest.Faults{Seed: seed, Delay: 200 * time.Microsecond},
			Config: func(c *comm.Config) { c.EagerLimit, c.Window = 512, 2048 },
		}
		commtest.Run(t, 5, o, func(ctx context.Context, w *comm.World) error {
			for _, size := range []int{0, 511, 20011} {
				if err := everyCollective(ctx, w, size); err != nil {
					return err
				}
			}
			return nil
		})
	}
}

// TestAllreduceInPieces sums more values than fit into one message for each rank.
func TestAllreduceInPieces(t *testing.T) {
	value := func(rank, i int) float32 { return 1 / float32(1+rank+i) } // their sum depends on the order
	for _, n := range []int{2, 3} {
		commtest.Run(t, n, commtest.Options{}, func(ctx context.Context, w *comm.World) error {
			v := make([]float32, 3<<16+1)
			for i := range v {
				v[i] = value(w.Rank(), i)
			}
			err := comm.Allreduce(ctx, w, v, comm.Sum)
			for i, got := range v {
				want := float32(0)
				for rank := range n {
					want += value(rank, i)
				}
				if got != want && err == nil {
					return fmt.Errorf("element %d is %v, want %v", i, got, want)
				}
			}
			return err
		})
	}
}
