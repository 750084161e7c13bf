package comm

import (
	"context"
	"reflect"
	"slices"
	"sync"
	"unsafe"

	"halorun/internal/rowbuf"
)

// Sum is an operation for Reduce and Allreduce.
func Sum[T Number](a, b T) T { return a + b }

// Min is an operation for Reduce and Allreduce.
func Min[T Number](a, b T) T { return min(a, b) }

// Max is an operation for Reduce and Allreduce.
func Max[T Number](a, b T) T { return max(a, b) }

// smallReduce is the largest size in bytes, of all ranks together, for which Allreduce sends all
// values to all ranks. This takes the fewest rounds.
const smallReduce = 256 << 10

// reducePiece is the most bytes in a message of Allreduce. Such a message needs no announcement, and
// is still in the processor's cache when it is combined.
const reducePiece = 256 << 10

// Allreduce replaces v, which must have the same length on every rank, with
//
//	op(… op(op(v of rank 0, v of rank 1), v of rank 2) …)
//
// for each element. The order is always the same, so that even floating-point sums are identical on
// every rank and in every run.
func Allreduce[T Number](ctx context.Context, w *World, v []T, op func(a, b T) T) error {
	return w.collect(ctx, allreduce, numbersOf[T](), func(ctx context.Context, tag Tag) error {
		n, size := w.Size(), int(unsafe.Sizeof(*new(T)))
		reduce, piece := reduceShares[T], n*reducePiece
		switch {
		case n == 1:
			return nil
		case n == 2 || len(v)*size*n <= smallReduce: // two ranks send the same bytes either way
			reduce, piece = reduceAll[T], reducePiece
		case w.cfg.Sparse:
			return reduceChain(ctx, w, tag, v, op)
		}
		for piece /= size; len(v) > piece; v = v[piece:] {
			if err := reduce(ctx, w, tag, v[:piece], op); err != nil {
				return err
			}
		}
		return reduce(ctx, w, tag, v, op)
	})
}

// Reduce is Allreduce, but only the root gets the result. On other ranks, v stays as it is.
func Reduce[T Number](ctx context.Context, w *World, root int, v []T, op func(a, b T) T) error {
	w.checkRoot(root)
	return w.collect(ctx, reduce, rootedAt(root)|numbersOf[T](), func(ctx context.Context, tag Tag) error {
		// The last piece is shorter than the others, so the root notices any difference in length.
		for piece := reducePiece / int(unsafe.Sizeof(*new(T))); len(v) >= piece; v = v[piece:] {
			if err := reduceAt(ctx, w, root, tag, v[:piece], op); err != nil {
				return err
			}
		}
		return reduceAt(ctx, w, root, tag, v, op)
	})
}

// reduceAt sends the values of all ranks to the root, which combines them.
func reduceAt[T Number](ctx context.Context, w *World, root int, tag Tag, v []T, op func(a, b T) T) error {
	if w.Rank() != root {
		return w.send(ctx, root, tag, [][]byte{Bytes(v)})
	}
	memory := scratch.Get().(*[]uint64)
	defer scratch.Put(memory)
	values, parts := valuesOf(w, v, memory)
	if err := w.exchange(ctx, tag, parts, func([]posting) error { return nil }); err != nil {
		return err
	}
	fold(v, values, op)
	return nil
}

// scratch holds the memory for the values of other ranks, as *[]uint64.
var scratch = sync.Pool{New: func() any { return new([]uint64) }}

// valuesOf returns mine at the index of this rank, and as many elements of memory for each other rank.
func valuesOf[T Number](w *World, mine []T, memory *[]uint64) (values [][]T, parts [][]byte) {
	n := w.Size()
	*memory = slices.Grow((*memory)[:0], (len(rowbuf.Bytes(mine))*(n-1))/8+1)
	others := unsafe.Slice((*T)(unsafe.Pointer(unsafe.SliceData(*memory))), len(mine)*(n-1))
	values, parts = make([][]T, n), make([][]byte, n)
	for i := range values {
		values[i] = mine
		if i != w.Rank() {
			values[i], others = others[:len(mine)], others[len(mine):]
		}
		parts[i] = rowbuf.Bytes(values[i])
	}
	return values, parts
}

// reduceAll receives the values of all ranks and combines them.
func reduceAll[T Number](ctx context.Context, w *World, tag Tag, v []T, op func(a, b T) T) error {
	memory := scratch.Get().(*[]uint64)
	defer scratch.Put(memory)
	values, parts := valuesOf(w, v, memory)
	if err := w.exchangeParts(ctx, tag, parts); err != nil {
		return err
	}
	fold(v, values, op)
	return nil
}

// reduceShares lets each rank combine a share of the elements and send the result to all ranks. For
// any number of ranks, each rank sends and receives about twice the size of v.
func reduceShares[T Number](ctx context.Context, w *World, tag Tag, v []T, op func(a, b T) T) error {
	n := w.Size()
	share := func(i int) []T { return v[len(v)*i/n : len(v)*(i+1)/n] }
	mine, shares, result := share(w.Rank()), make([][]byte, n), make([][]byte, n)
	for i := range shares {
		shares[i], result[i] = rowbuf.Bytes(share(i)), rowbuf.Bytes(mine)
	}
	memory := scratch.Get().(*[]uint64)
	defer scratch.Put(memory)
	values, parts := valuesOf(w, mine, memory)
	if err := w.allToAll(ctx, tag, shares, parts); err != nil {
		return err
	}
	fold(mine, values, op)
	return w.allToAll(ctx, tag, result, shares)
}

// reduceChain passes the result so far from each rank to the next, and spreads that of the last. It
// needs no links besides those that a sparse world starts with.
func reduceChain[T Number](ctx context.Context, w *World, tag Tag, v []T, op func(a, b T) T) error {
	rank, last := w.Rank(), w.Size()-1
	if rank > 0 {
		before := make([]T, len(v))
		if err := w.recvWhole(ctx, rank-1, tag, [][]byte{rowbuf.Bytes(before)}); err != nil {
			return err
		}
		fold(v, [][]T{before, v}, op)
	}
	if rank < last {
		if err := w.send(ctx, rank+1, tag, [][]byte{rowbuf.Bytes(v)}); err != nil {
			return err
		}
	}
	return w.spread(ctx, last, tag, rowbuf.Bytes(v))
}

// sumCode has the code addresses of the usual instances of Sum, since Go cannot compare functions.
// fold recognises them and adds directly, because calling op for each element takes longer than
// transferring the element. A sum that fold does not recognise is only slower.
var sumCode = []uintptr{reflect.ValueOf(Sum[float64]).Pointer(), reflect.ValueOf(Sum[int64]).Pointer()}

// fold combines the values of two or more ranks in rank order into out, which may be one of them. It
// overwrites the first.
func fold[T Number](out []T, values [][]T, op func(a, b T) T) {
	sums := slices.Contains(sumCode, reflect.ValueOf(op).Pointer())
	for i, next := range values[1:] {
		to := values[0]
		if i == len(values)-2 {
			to = out
		}
		done := 0
		if sums {
			done = add(to, values[0], next)
		}
		for j := done; j < len(to); j++ {
			to[j] = op(values[0][j], next[j])
		}
	}
}

// add sets to[i] = a[i] + b[i] in blocks, and returns how many elements it has set.
func add[T Number](to, a, b []T) (done int) {
	for ; done+8 <= len(to); done += 8 {
		t, x, y := (*[8]T)(to[done:done+8]), (*[8]T)(a[done:done+8]), (*[8]T)(b[done:done+8])
		t[0], t[1], t[2], t[3] = x[0]+y[0], x[1]+y[1], x[2]+y[2], x[3]+y[3]
		t[4], t[5], t[6], t[7] = x[4]+y[4], x[5]+y[5], x[6]+y[6], x[7]+y[7]
	}
	return done
}
