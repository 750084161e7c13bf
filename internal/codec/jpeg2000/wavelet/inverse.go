// Package wavelet turns the coefficients of JPEG 2000 into samples: it inverts the wavelets (ITU-T T.800, annex F), the
// colour transforms and the level shift (annex G). All processors give the same bits.
package wavelet

import (
	"image"

	"halorun/internal/rowbuf"
)

// Sample chooses the wavelet: int32 for the reversible 5/3, and float32 for the irreversible 9/7.
type Sample interface{ int32 | float32 }

// Plane is a part of a subband or of a resolution, in the coordinates that annex B gives it (tbx0 or trx0 and so on).
// Pix[0] is at Rect.Min, and rows are Stride elements apart.
type Plane[T Sample] struct {
	Pix    []T
	Stride int
	Rect   image.Rectangle
}

// row returns the samples of row y from x0 up to x1.
func (p *Plane[T]) row(y, x0, x1 int) []T {
	if x0 == x1 {
		return nil
	}
	return p.Pix[(y-p.Rect.Min.Y)*p.Stride+x0-p.Rect.Min.X:][:x1-x0]
}

// Needs returns the parts of the subbands LL, HL, LH and HH that Inverse reads for a window of a resolution. LL is the
// next lower resolution, so its part is the window there. Parts may be empty.
func Needs[T Sample](window, resolution image.Rectangle) (parts [4]image.Rectangle) {
	if window.Empty() {
		return parts
	}
	r := filterOf[T]().reach(window, resolution)
	for band := range parts {
		low := image.Pt(1-band&1, 1-band>>1)
		parts[band] = image.Rectangle{Min: r.Min.Add(low).Div(2), Max: r.Max.Add(low).Div(2)}
	}
	return parts
}

// reach returns the window with its margin. The margin may be mirrored like the edge of the resolution, since each
// lifting step carries that error only one sample further.
func (f *filter[T]) reach(window, resolution image.Rectangle) image.Rectangle {
	return window.Inset(-f.steps).Intersect(resolution)
}

// Scratch is the memory of Inverse: 8 rows of the widest window. The zero value is ready.
type Scratch[T Sample] struct {
	memory  []T
	mirrors [][2]int // within a line's halves: where a sample beyond the edge goes, and where it comes from
}

// Inverse computes the window dst.Rect of a resolution from the subbands LL, HL, LH and HH, which cover at least what
// Needs returns. It leaves them unchanged, and dst must not overlap them. The samples do not depend on the window.
func Inverse[T Sample](dst Plane[T], resolution image.Rectangle, bands [4]Plane[T], scratch *Scratch[T]) {
	window := dst.Rect
	if window.Empty() {
		return
	}
	f := filterOf[T]()
	r := f.reach(window, resolution)

	// The filters take whole pairs of an even and an odd sample, and give results f.steps samples later.
	fed := image.Rectangle{Min: window.Min.Div(2).Mul(2), Max: window.Max.Add(image.Pt(1, 1)).Div(2).Mul(2)}.Inset(-f.steps)
	pairs := (fed.Dx()/2 + 7) &^ 7
	width, skipped := 2*pairs, window.Min.X-fed.Min.X+f.steps
	scratch.memory = rowbuf.Resized(scratch.memory, 8*width)
	part := func(i int) []T { return scratch.memory[i*width:][:width] }
	halves, rows, carried := [2][]T{part(0), part(1)}, [2][]T{part(2), part(3)}, scratch.memory[4*width:]

	place := func(x int) int { return x&1*pairs + (x-fed.Min.X)/2 }
	scratch.mirrors = scratch.mirrors[:0]
	for _, beyond := range [][2]int{{fed.Min.X, r.Min.X}, {r.Max.X, fed.Max.X}} {
		for x := beyond[0]; x < beyond[1]; x++ {
			scratch.mirrors = append(scratch.mirrors, [2]int{place(x), place(mirror(x, r.Min.X, r.Max.X))})
		}
	}
	gather := func(halves []T, y int) {
		for odd := range 2 {
			x0, x1 := (r.Min.X+1-odd)/2, (r.Max.X+1-odd)/2
			copy(halves[place(2*x0+odd):], bands[y&1*2+odd].row(y/2, x0, x1))
		}
		for _, m := range scratch.mirrors {
			halves[m[0]] = halves[m[1]]
		}
	}
	across := func(row, halves []T) {
		if r.Dx() == 1 {
			row[skipped] = single(halves[place(r.Min.X)], r.Min.X)
			return
		}
		f.across(row, halves[:pairs], halves[pairs:])
	}

	if r.Dy() == 1 {
		gather(halves[0], r.Min.Y)
		across(rows[0], halves[0])
		for x := range window.Dx() {
			dst.Pix[x] = single(rows[0][skipped+x], r.Min.Y)
		}
		return
	}
	for y := fed.Min.Y; y < fed.Max.Y; y += 2 {
		gather(halves[0], mirror(y, r.Min.Y, r.Max.Y))
		gather(halves[1], mirror(y+1, r.Min.Y, r.Max.Y))
		across(rows[0], halves[0])
		across(rows[1], halves[1])
		f.down(rows[0], rows[1], carried)
		for odd, row := range rows {
			done := y + odd - f.steps
			if done >= window.Min.Y && done < window.Max.Y {
				copy(dst.row(done, window.Min.X, window.Max.X), row[skipped:])
			}
		}
	}
}

// mirror returns the coordinate from first up to end that the symmetric extension repeats at i (F.3.7).
func mirror(i, first, end int) int {
	if end-first == 1 {
		return first
	}
	for i < first || i >= end {
		i = max(i, 2*first-i)
		i = min(i, 2*(end-1)-i)
	}
	return i
}

// single inverts a line that has only the sample at the given coordinate (F.3.6).
func single[T Sample](sample T, at int) T {
	if at&1 == 1 {
		return sample / 2
	}
	return sample
}
