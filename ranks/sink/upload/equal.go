package upload

import (
	"fmt"

	"halorun/internal/storage"
)

// largeEqualPart limits how far equal parts grow with the pieces.
const largeEqualPart = 256 << 20

// planEqual returns all parts and the missing ones, for a store whose parts must have equal sizes.
// Such parts cut through pieces, so their places are known only at the end.
func (l Layout) planEqual(pieces []Piece, stored []storage.Part) (all []storage.Part, missing []Part, err error) {
	var size, largest int64
	for _, p := range pieces {
		size, largest = size+p.Size, max(largest, p.Size)
	}
	// A piece is read again for each part in which it lies.
	grid := max(l.Least, (size-1)/int64(l.Count)+1, min(largest, largeEqualPart, l.Most))
	if grid > l.Most {
		return nil, nil, fmt.Errorf("its %d bytes do not fit into the store's %d parts of %d bytes; write OME-Zarr", size, l.Count, l.Most)
	}
	has := make(map[storage.Part]bool)
	for _, p := range stored {
		has[p] = true
	}
	next, skip := 0, int64(0)
	for at := int64(0); at < size; at += grid {
		part := Part{Number: len(all) + 1, Size: min(grid, size-at)}
		for left := part.Size; left > 0; {
			piece := pieces[next]
			n := min(left, piece.Size-skip)
			part.add(Run{From: next, To: next + 1, Skip: skip, Piece: Piece{n, piece.Member}})
			left, skip = left-n, skip+n
			if skip == piece.Size {
				next, skip = next+1, 0
			}
		}
		all = append(all, part.Part)
		if !has[part.Part] {
			part.chooseSender()
			missing = append(missing, part)
		}
	}
	return all, missing, nil
}

// Cut returns the bytes of a run, given those of its pieces. It reads them all, since an error may come last.
func (r Run) Cut(pieces storage.Content) storage.Content {
	return func(yield func([]byte, error) bool) {
		skip, left := r.Skip, r.Size
		for b, err := range pieces {
			from := min(skip, int64(len(b)))
			b = b[from:min(from+left, int64(len(b)))]
			skip, left = skip-from, left-int64(len(b))
			if !yield(b, err) || err != nil {
				return
			}
		}
	}
}
