// Package wavelet turns the coefficients of JPEG 2000 into samples: it inverts the wavelets (ITU-T T.800, annex F), the
// colour transforms and the level shift (annex G). All processors give the same bits.
package wavelet

import (
	"image"
	"slices"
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

// Scratch is the memory of Inverse: 9 rows of the widest window. The zero value is ready.
type Scratch[T Sample] struct{ rows []T }

// ringRows is enough for the rows that four lifting steps have in work.
const ringRows = 8

// Inverse computes the window dst.Rect of a resolution from the subbands LL, HL, LH and HH, which cover at least what
// Needs returns. It leaves them unchanged, and dst must not overlap them. The samples do not depend on the window.
func Inverse[T Sample](dst Plane[T], resolution image.Rectangle, bands [4]Plane[T], scratch *Scratch[T]) {
	window := dst.Rect
	if window.Empty() {
		return
	}
	f := filterOf[T]()
	r := f.reach(window, resolution)
	width, top, bottom := r.Dx(), r.Min.Y, r.Max.Y
	stride := (width + 4 + 15) &^ 15
	scratch.rows = slices.Grow(scratch.rows[:0], (ringRows+1)*stride)[:(ringRows+1)*stride]
	row := func(y int) []T { return scratch.rows[y&(ringRows-1)*stride:][:width] }

	// Each step follows one row behind the step before, so that all work stays in the cache.
	for y := top; y < bottom+f.steps+1; y++ {
		if y < bottom {
			low := bands[y&1*2].row(y/2, (r.Min.X+1)/2, (r.Max.X+1)/2)
			high := bands[y&1*2+1].row(y/2, r.Min.X/2, r.Max.X/2)
			f.across(row(y), low, high, r.Min.X&1, scratch.rows[ringRows*stride:])
			if bottom-top == 1 {
				single(row(y), y&1)
			} else if f.scaled {
				f.scale(row(y), row(y), y&1)
			}
		}
		for step := 0; step < f.steps && y&1 == 1 && bottom-top > 1; step++ {
			at := y - 1 - step
			if at < top || at >= bottom {
				continue
			}
			above, below := at-1, at+1
			if above < top {
				above = below
			} else if below == bottom {
				below = above
			}
			f.lift(row(at), row(above), row(below), step)
		}
		done := y - f.steps
		if done >= window.Min.Y && done < window.Max.Y {
			copy(dst.row(done, window.Min.X, window.Max.X), row(done)[window.Min.X-r.Min.X:])
		}
	}
}

// across computes a row from its low-pass and high-pass halves. odd is 1 if the row starts with a high-pass sample.
func (f *filter[T]) across(dst, low, high []T, odd int, scratch []T) {
	if len(dst) == 1 {
		copy(dst, low)
		copy(dst, high)
		single(dst, odd)
		return
	}
	// Each half has room for a mirrored sample at both ends.
	halves := [2][]T{scratch[:len(low)+2], scratch[len(low)+2:][:len(high)+2]}
	f.scale(halves[0][1:][:len(low)], low, 0)
	f.scale(halves[1][1:][:len(high)], high, 1)
	for step := range f.steps {
		to, from := halves[step&1], halves[step&1^1]
		from[0], from[len(from)-1] = from[1], from[len(from)-2]
		from = from[step&1^odd:]
		f.lift(to[1:len(to)-1], from, from[1:], step)
	}
	interleave(dst, halves[odd][1:], halves[odd^1][1:])
}

// single inverts signals of one sample (F.3.6).
func single[T Sample](samples []T, odd int) {
	if odd == 1 {
		for i := range samples {
			samples[i] /= 2
		}
	}
}
