package comm

import (
	"context"
	"fmt"
	"unsafe"

	"halorun/internal/rowbuf"
)

// Number is the type of numbers in messages. All ranks run the same binary on little-endian machines,
// so values are sent as they are in memory.
type Number interface {
	~int | ~int8 | ~int16 | ~int32 | ~int64 |
		~uint | ~uint8 | ~uint16 | ~uint32 | ~uint64 |
		~float32 | ~float64
}

// Bytes returns the memory of v, without a copy. With it, every call of a World sends and receives numbers.
func Bytes[T Number](v []T) []byte { return rowbuf.Bytes(v) }

// Send is World.Send for numbers.
func Send[T Number](ctx context.Context, w *World, to int, tag Tag, v []T) error {
	return w.Send(ctx, to, tag, Bytes(v))
}

// Recv is World.Recv for numbers of the sender's type. It returns how many it has received.
func Recv[T Number](ctx context.Context, w *World, from int, tag Tag, v []T) (int, error) {
	n, err := w.Recv(ctx, from, tag, Bytes(v))
	size := int(unsafe.Sizeof(*new(T)))
	if err == nil && n%size != 0 {
		err = w.wrap(opRecv, from, tag, fmt.Errorf("message has %d bytes, not a multiple of %d; send and receive the same type", n, size))
	}
	return n / size, err
}

// Allgather is World.Allgather for numbers, which must have the same type on all ranks.
func Allgather[T Number](ctx context.Context, w *World, mine []T) ([][]T, error) {
	n, size := w.Size(), uint64(unsafe.Sizeof(*new(T)))
	values := make([][]T, n)
	err := w.collect(ctx, allgather, copiesOf[T](), func(ctx context.Context, tag Tag) error {
		lengths := make([]uint64, n)
		lengths[w.Rank()] = uint64(len(mine)) * size
		if err := w.exchangeParts(ctx, tag, split(Bytes(lengths), n, 8)); err != nil {
			return err
		}

		for i, length := range lengths {
			if length > maxGather {
				return fmt.Errorf("rank %d has %d bytes; the limit is %d", i, length, maxGather)
			}
			if length%size != 0 {
				return fmt.Errorf("rank %d has %d bytes, not a multiple of %d; use the same type on all ranks", i, length, size)
			}
			values[i] = make([]T, length/size)
		}
		copy(values[w.Rank()], mine)
		return w.exchangeParts(ctx, tag, bytesOfParts(w, values))
	})
	if err != nil {
		return nil, err
	}
	return values, nil
}

// Alltoall copies send[j] of rank i to recv[i] of rank j, for all i and j. These two slices must have
// the same length. send and recv have one slice for each rank, and must not overlap.
func Alltoall[T Number](ctx context.Context, w *World, send, recv [][]T) error {
	from, into := bytesOfParts(w, send), bytesOfParts(w, recv)
	return w.collect(ctx, alltoall, copiesOf[T](), func(ctx context.Context, tag Tag) error {
		self := w.Rank()
		if err := checkLength(len(from[self]), len(into[self])); err != nil {
			return err
		}
		copy(into[self], from[self])
		return w.allToAll(ctx, tag, from, into)
	})
}

func bytesOfParts[T Number](w *World, values [][]T) [][]byte {
	parts := make([][]byte, len(values))
	for i, v := range values {
		parts[i] = Bytes(v)
	}
	w.checkParts(parts)
	return parts
}
