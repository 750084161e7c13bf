package raster

import (
	"math"
	"math/rand/v2"
	"slices"
	"sync"

	"halorun/internal/scratch"
	"halorun/kernels/dtype"
)

// workspace holds the buffers of one goroutine for a piece of a projection.
type workspace struct {
	page, result, gathered []byte
	sums                   []float64
	counts                 []int32
}

var workspaces = sync.Pool{New: func() any { return new(workspace) }}

// resized returns n elements of any content.
func resized[T any](s []T, n int) []T { return slices.Grow(s[:0], n)[:n] }

type number interface {
	dtype.Number | int8 | uint32 | int32 | uint64 | int64 | float64
}

// reduction is the work on one piece. With nodata, missing samples and NaN are left out; otherwise NaN spreads.
type reduction[T number] struct {
	*projection
	*workspace
	samples []T // of the page that read has read
	read    func(page int) error
	skips   bool
	nodata  T
}

// missing reports whether a value of sample i is left out.
func (r *reduction[T]) missing(i int, v T) bool {
	return r.skips && (v == r.nodata || v != v) && !r.isAlpha(i)
}

func (r *reduction[T]) isAlpha(i int) bool { return r.out.Alpha && (i+1)%r.out.Channels == 0 }

// reduce fills w.result. read fills w.page.
func reduce[T number](p *projection, w *workspace, read func(page int) error) error {
	in := p.pages[0].info
	r := &reduction[T]{projection: p, workspace: w, samples: dtype.View[T](w.page), read: read}
	if v, ok := in.Nodata.In(in.Type); ok {
		in.Type.Set(w.page, 0, v)
		r.skips, r.nodata = true, r.samples[0]
	}
	switch p.method {
	case ProjectMax:
		return r.max()
	case ProjectMean:
		return r.mean()
	}
	return r.median()
}

func (r *reduction[T]) max() error {
	most := dtype.View[T](r.result)[:len(r.samples)]
	for page := range r.pages {
		switch err := r.read(page); {
		case err != nil:
			return err
		case page == 0:
			copy(most, r.samples)
		case !r.skips:
			for i, v := range r.samples {
				most[i] = max(most[i], v)
			}
		default:
			for i, v := range r.samples {
				if r.missing(i, most[i]) {
					most[i] = v
				} else if !r.missing(i, v) {
					most[i] = max(most[i], v)
				}
			}
		}
	}
	put := r.putter()
	for i, v := range most {
		if v != v {
			put(i, math.NaN())
		}
	}
	return nil
}

// mean adds in the order of pages.
func (r *reduction[T]) mean() error {
	r.sums, r.counts = resized(r.sums, len(r.samples)), resized(r.counts, len(r.samples))
	sums, gaps := r.sums[:len(r.samples)], r.counts
	clear(sums)
	clear(gaps)
	for page := range r.pages {
		if err := r.read(page); err != nil {
			return err
		}
		for i, v := range r.samples {
			if r.missing(i, v) {
				gaps[i]++
			} else {
				sums[i] += float64(v)
			}
		}
	}
	put := r.putter()
	for i, sum := range sums {
		put(i, sum/float64(len(r.pages)-int(gaps[i])))
	}
	return nil
}

// median needs the samples of all pages at once. A piece that is too large for that goes through a scratch file,
// so that no chunk is decoded twice.
func (r *reduction[T]) median() (err error) {
	pages, size := len(r.pages), len(r.page)/len(r.samples)
	part := min(len(r.samples), max(1, r.projection.gathered/pages/size))
	stride := part | 32 // not a power of 2, with which all pages would share a few lines of the cache
	r.workspace.gathered = resized(r.workspace.gathered, pages*stride*size)
	all := r.workspace.gathered
	var file *scratch.File
	if part < len(r.samples) {
		if file, err = scratch.New(r.budget.scratch); err != nil {
			return err
		}
		defer file.Close()
	}
	for page := range pages {
		if err = r.read(page); err == nil && file != nil {
			_, err = file.WriteAt(r.page, int64(page)*int64(len(r.page)))
		} else {
			copy(all[page*stride*size:], r.page[:part*size])
		}
		if err != nil {
			return err
		}
	}
	samples, column, put := dtype.View[T](all), make([]T, pages), r.putter()
	for first := 0; first < len(r.samples); first += part {
		n := min(part, len(r.samples)-first)
		for page := 0; file != nil && page < pages; page++ {
			if _, err := file.ReadAt(all[page*stride*size:][:n*size], int64(page)*int64(len(r.page))+int64(first*size)); err != nil {
				return err
			}
		}
		for i := range n {
			valid, spreads := column[:0], false
			for at := i; at < len(samples); at += stride {
				if v := samples[at]; !r.missing(first+i, v) {
					valid, spreads = append(valid, v), spreads || v != v
				}
			}
			if spreads || len(valid) == 0 {
				put(first+i, math.NaN())
			} else {
				put(first+i, middle(valid))
			}
		}
	}
	return nil
}

// middle returns the median of values without NaN, and changes their order. The result does not depend on the
// random pivots.
func middle[T number](all []T) float64 {
	const few = 8
	k, lo, hi := len(all)/2, 0, len(all)
	for hi-lo > few {
		part := all[lo:hi]
		pivot, less := part[rand.IntN(len(part))], 0
		for i, v := range part { // Lomuto's partition, without a branch
			part[i], part[less] = part[less], v
			less += one(v < pivot)
		}
		equal := 0
		for i := 0; less == 0 && i < len(part); i++ { // else equal values would never be separated
			v := part[i]
			part[i], part[equal] = part[equal], v
			equal += one(v == pivot)
		}
		switch {
		case k < lo+less:
			hi = lo + less
		case k < lo+equal:
			hi = lo
		default:
			lo += less + equal
		}
	}
	slices.Sort(all[lo:hi])
	upper := float64(all[k]) + 0 // which of -0 and 0 came first must not matter
	if len(all)%2 == 1 {
		return upper
	}
	return float64(upper/2) + float64(float64(slices.Max(all[:k]))/2)
}

func one(b bool) int {
	if b {
		return 1
	}
	return 0
}

// putter returns the function that sets a sample of the result. With nodata, NaN stands for a missing result, and
// a valid one moves off the nodata value.
func (r *reduction[T]) putter() func(i int, v float64) {
	kind := r.out.Type
	nodata, marks := r.out.Nodata.In(kind)
	other := r.out.Nodata.Other(kind)
	return func(i int, v float64) {
		v *= r.gain
		if marks && v != v {
			v = nodata
		} else if marks && kind.Nearest(v) == nodata && !r.isAlpha(i) {
			v = other
		}
		kind.Set(r.result, i, v)
	}
}
