// Package slabs numbers the rows of a volume in the order of work, so that ranks can treat it as one tall image.
//
// A slab is some successive planes, and a turn is the same rows of all planes of a slab. Numbers go slab by slab, turn by
// turn, plane by plane:
//
//	 plane 0   plane 1   plane 2         plane 3
//	┌───────┐ ┌───────┐ ┌───────┐       ┌───────┐
//	│   0   │ │   1   │ │   2   │       │   6   │   a turn
//	│   3   │ │   4   │ │   5   │       │   7   │   the next turn
//	└───────┘ └───────┘ └───────┘       └───────┘
//	 a slab of three planes              the rest
//
// A thread that follows these numbers walks along z through a few rows, and so needs no memory for
// whole planes.
package slabs

import "iter"

// Span is the rows, planes or numbers from Lo to Hi-1.
type Span = struct{ Lo, Hi int }

// Layout gives the numbers of a volume's rows. The zero value stands for an image that is not a volume.
type Layout struct {
	Depth, Height int // planes of the volume, and rows of each
	Thick, Step   int // planes of a slab, and rows of a turn; the last ones may be smaller
}

// IsVolume reports whether l is not the zero value.
func (l Layout) IsVolume() bool { return l.Depth > 0 }

// Len returns the number of all rows.
func (l Layout) Len() int { return l.Depth * l.Height }

// Turn returns the planes and the rows of the turn that has row y of plane z.
func (l Layout) Turn(z, y int) (planes, rows Span) {
	z, y = z-z%l.Thick, y-y%l.Step
	return Span{z, min(z+l.Thick, l.Depth)}, Span{y, min(y+l.Step, l.Height)}
}

// Number returns the number of row y of plane z.
func (l Layout) Number(z, y int) int {
	planes, rows := l.Turn(z, y)
	return planes.Lo*l.Height + rows.Lo*(planes.Hi-planes.Lo) + (z-planes.Lo)*(rows.Hi-rows.Lo) + y - rows.Lo
}

// At returns the plane and the row with a number.
func (l Layout) At(number int) (z, y int) {
	planes, _ := l.Turn(number/l.Height, 0)
	number -= planes.Lo * l.Height
	thick := planes.Hi - planes.Lo
	_, rows := l.Turn(planes.Lo, number/thick)
	number -= rows.Lo * thick
	return planes.Lo + number/(rows.Hi-rows.Lo), rows.Lo + number%(rows.Hi-rows.Lo)
}

// Runs yields the numbers of some rows of plane z, from top to bottom.
func (l Layout) Runs(z int, rows Span) iter.Seq[Span] {
	return func(yield func(Span) bool) {
		for y := rows.Lo; y < rows.Hi; {
			_, turn := l.Turn(z, y)
			first, count := l.Number(z, y), min(rows.Hi, turn.Hi)-y
			y += count
			if !yield(Span{first, first + count}) {
				return
			}
		}
	}
}
