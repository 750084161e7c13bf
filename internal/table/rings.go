package table

import "encoding/binary"

// Corner is a corner of pixels.
type Corner struct{ X, Y int32 }

// AppendRing encodes a ring of an outline. AppendVector makes a cell of all rings, each hole after its shell.
// The first edge is vertical, horizontal and vertical ones alternate, and the first corner is not repeated.
// The area of a shell is positive by the shoelace formula, and that of a hole negative.
func AppendRing(b []byte, ring []Corner, hole bool) []byte {
	count := int64(len(ring))
	if hole {
		count = -count
	}
	b = binary.AppendVarint(binary.AppendVarint(binary.AppendVarint(b, count), int64(ring[0].X)), int64(ring[0].Y))
	for i, c := range ring[1:] {
		b = binary.AppendVarint(b, int64(c.X-ring[i].X+c.Y-ring[i].Y))
	}
	return b
}

// eachRing calls do for the rings in b. do may change a ring, but not keep it.
func eachRing(b []byte, do func(ring []Corner, hole bool)) error {
	short := false
	next := func() int32 {
		v, size := binary.Varint(b)
		b, short = b[max(0, size):], short || size <= 0
		return int32(v)
	}
	var ring []Corner
	for first := true; len(b) > 0; first = false {
		count := next()
		at := Corner{next(), next()}
		for ring = append(ring[:0], at); len(ring) < int(max(count, -count)) && !short; ring = append(ring, at) {
			if len(ring)%2 == 1 {
				at.Y += next()
			} else {
				at.X += next()
			}
		}
		if short || len(ring) < 4 || first && count < 0 {
			return ErrDamaged
		}
		do(ring, count < 0)
	}
	return nil
}
