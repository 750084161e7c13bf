package comm

import (
	"context"
	"unsafe"
)

// Number is an element type for Allreduce. All ranks run the same binary on little-endian machines,
// so values are sent as they are in memory.
type Number interface {
	~int | ~int8 | ~int16 | ~int32 | ~int64 |
		~uint | ~uint8 | ~uint16 | ~uint32 | ~uint64 |
		~float32 | ~float64
}

// Sum is an operation for Allreduce.
func Sum[T Number](a, b T) T { return a + b }

// Min is an operation for Allreduce.
func Min[T Number](a, b T) T { return min(a, b) }

// Max is an operation for Allreduce.
func Max[T Number](a, b T) T { return max(a, b) }

// smallReduce is the largest size in bytes, of all ranks together, for which Allreduce sends all
// values to all ranks. This takes the fewest rounds.
const smallReduce = 64 << 10

// Allreduce replaces v, which must have the same length on every rank, with
//
//	op(… op(op(v of rank 0, v of rank 1), v of rank 2) …)
//
// for each element. The order is always the same, so that even floating-point sums are identical on
// every rank and in every run.
func Allreduce[T Number](ctx context.Context, w *World, v []T, op func(a, b T) T) error {
	return w.collect(ctx, allreduce, func(ctx context.Context, tag Tag) error {
		size := len(v) * int(unsafe.Sizeof(*new(T)))
		if size*w.Size() <= smallReduce {
			return reduceAll(ctx, w, tag, v, op)
		}
		if w.cfg.Sparse {
			return reduceChain(ctx, w, tag, v, op)
		}
		return reduceShares(ctx, w, tag, v, op)
	})
}

// reduceAll receives the values of all ranks and combines them.
func reduceAll[T Number](ctx context.Context, w *World, tag Tag, v []T, op func(a, b T) T) error {
	n := w.Size()
	all := make([]T, len(v)*n)
	values, parts := make([][]T, n), make([][]byte, n)
	for i := range values {
		values[i] = all[i*len(v) : (i+1)*len(v)]
		parts[i] = asBytes(values[i])
	}
	copy(values[w.Rank()], v)
	if err := w.exchangeParts(ctx, tag, parts); err != nil {
		return err
	}
	copy(v, fold(values, op))
	return nil
}

// reduceShares lets each rank combine a share of the elements and send the result to all ranks. For
// any number of ranks, each rank sends and receives about twice the size of v.
func reduceShares[T Number](ctx context.Context, w *World, tag Tag, v []T, op func(a, b T) T) error {
	n, rank := w.Size(), w.Rank()
	shares, parts := make([][]T, n), make([][]byte, n)
	for i := range shares {
		shares[i] = v[len(v)*i/n : len(v)*(i+1)/n]
		parts[i] = asBytes(shares[i])
	}
	mine := shares[rank]
	others := make([]T, len(mine)*(n-1))
	values := make([][]T, n)
	for d := 1; d < n; d++ {
		to, from := (rank+d)%n, (rank-d+n)%n
		values[from] = others[(d-1)*len(mine) : d*len(mine)]
		into := asBytes(values[from])
		got, err := w.sendrecv(ctx, to, tag, parts[to:to+1], from, tag, [][]byte{into})
		if err == nil {
			err = w.wrap(opRecv, from, tag, checkLength(got, len(into)))
		}
		if err != nil {
			return err
		}
	}
	values[rank] = mine
	copy(mine, fold(values, op))
	return w.exchangeParts(ctx, tag, parts)
}

// reduceChain passes the result so far from each rank to the next, and spreads that of the last. It
// needs no links besides those that a sparse world starts with.
func reduceChain[T Number](ctx context.Context, w *World, tag Tag, v []T, op func(a, b T) T) error {
	rank, last := w.Rank(), w.Size()-1
	if rank > 0 {
		before := make([]T, len(v))
		if err := w.recvWhole(ctx, rank-1, tag, [][]byte{asBytes(before)}); err != nil {
			return err
		}
		copy(v, fold([][]T{before, v}, op))
	}
	if rank < last {
		if err := w.send(ctx, rank+1, tag, [][]byte{asBytes(v)}); err != nil {
			return err
		}
	}
	return w.spread(ctx, last, tag, asBytes(v))
}

// fold combines the values of all ranks in rank order. It overwrites the first.
func fold[T Number](values [][]T, op func(a, b T) T) []T {
	out := values[0]
	for _, v := range values[1:] {
		for i, x := range v {
			out[i] = op(out[i], x)
		}
	}
	return out
}

// asBytes returns the memory of v as bytes.
func asBytes[T Number](v []T) []byte {
	return unsafe.Slice((*byte)(unsafe.Pointer(unsafe.SliceData(v))), len(v)*int(unsafe.Sizeof(*new(T))))
}
