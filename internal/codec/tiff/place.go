package tiff

import "errors"

// Place locates rows that are stored as they are delivered. Row y has rowBytes bytes at offset(y).
// ok is false if the rows are stored differently.
func (m *Image) Place() (rowBytes int, offset func(y int) int64, ok bool) {
	if !m.open || m.Sparse() {
		return 0, nil, false
	}
	b := m.blocks
	places, err := b.all()
	if err != nil {
		return 0, nil, false
	}
	if places == nil {
		first, _, err := b.place(0)
		if err != nil {
			return 0, nil, false
		}
		return int(b.rowBytes), func(y int) int64 { return first + int64(y)*b.rowBytes }, true
	}
	return int(b.rowBytes), func(y int) int64 {
		i := y / b.blockH
		return places[i] + int64(y-i*b.blockH)*b.rowBytes
	}, true
}

// maxPlaces is the most strips whose offsets are kept in memory.
const maxPlaces = 1 << 20

// all returns the offsets of all blocks, or nil if each block follows the previous one.
func (b *blocks) all() ([]int64, error) {
	n := b.cells()
	first, _, err := b.place(0)
	if err != nil {
		return nil, err
	}
	strip := int64(b.blockH) * b.rowBytes
	for i := int64(1); i < n; i++ {
		if at, _, err := b.place(i); err != nil {
			return nil, err
		} else if at != first+i*strip {
			if n > maxPlaces {
				return nil, errors.New("too many strips")
			}
			places := make([]int64, n)
			for k := range places {
				if places[k], _, err = b.place(int64(k)); err != nil {
					return nil, err
				}
			}
			return places, nil
		}
	}
	return nil, nil
}
