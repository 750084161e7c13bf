package jpeg2000

import (
	"context"
	"image"

	"halorun/internal/codec/jpeg2000/wavelet"
)

// windows returns what some samples of a component need, for each resolution from the smallest. The first of the four
// parts is the window of the resolution itself, and the others are those of its subbands.
func (t *tile) windows(component, level int, need image.Rectangle) [][4]image.Rectangle {
	c := &t.components[component]
	all := make([][4]image.Rectangle, max(0, c.levels-level+1))
	for r := len(all) - 1; r >= 0; r-- {
		switch {
		case r == 0:
		case c.reversible:
			all[r] = wavelet.Needs[int32](need, c.resolutions[r].bounds)
		default:
			all[r] = wavelet.Needs[float32](need, c.resolutions[r].bounds)
		}
		all[r][0], need = need, all[r][0]
	}
	return all
}

// synthesis computes samples of a tile with one of the two wavelets.
type synthesis[T wavelet.Sample] struct {
	m       *Image
	w       *worker
	t       *tile
	q       request
	memory  *planes[T]
	colours func(c0, c1, c2 []T)
	finish  func(dst []int32, src []T, bits int, signed bool)
}

// run decodes and stores n components, which is 3 for those of a colour transform and otherwise 1.
func (s synthesis[T]) run(first, n int, need image.Rectangle) error {
	var samples [3][]T
	for i := range n {
		plane := newPlane(&s.memory.components[i], need)
		if err := s.component(first+i, plane); err != nil {
			return err
		}
		samples[i] = plane.Pix
	}
	if n == 3 {
		s.colours(samples[0], samples[1], samples[2])
	}
	row := resized(&s.w.row, need.Dx())
	for i := range n {
		c := s.m.components[first+i]
		s.m.store(s.q, first+i, need, func(y int) []int32 {
			s.finish(row, samples[i][(y-need.Min.Y)*len(row):][:len(row)], c.bits, c.signed)
			return row
		})
	}
	return nil
}

func (s synthesis[T]) component(index int, dst wavelet.Plane[T]) error {
	c, windows := &s.t.components[index], s.t.windows(index, s.q.level, dst.Rect)
	if len(windows) == 0 {
		return unsupported("a tile that lacks level %d", s.q.level)
	}
	var bands [4]wavelet.Plane[T]
	for r, parts := range windows {
		result := dst
		if r < len(windows)-1 {
			result = newPlane(&s.memory.lower[r&1], parts[0])
		}
		for _, orientation := range orientations(r) {
			if r == 0 {
				bands[0] = result
			} else {
				bands[orientation] = newPlane(&s.memory.bands[orientation-1], parts[orientation])
			}
			own := unshared(parts[orientation], dst.Rect, c.resolutions[len(windows)-1].bounds)
			if err := s.band(window{index, r, orientation, parts[orientation]}, own, bands[orientation]); err != nil {
				return err
			}
		}
		if r > 0 {
			wavelet.Inverse(result, c.resolutions[r].bounds, bands, &s.memory.scratch)
		}
		bands[0] = result
	}
	return nil
}

// unshared returns the part of a window that the neighbours of an area in a tile do not need.
func unshared(window, area, tile image.Rectangle) image.Rectangle {
	const overlap = 10 // the margins of both
	inset := func(edge, tileEdge int) int {
		if edge == tileEdge {
			return 0
		}
		return overlap
	}
	window.Min = window.Min.Add(image.Pt(inset(area.Min.X, tile.Min.X), inset(area.Min.Y, tile.Min.Y)))
	window.Max = window.Max.Sub(image.Pt(inset(area.Max.X, tile.Max.X), inset(area.Max.Y, tile.Max.Y)))
	return window
}

// blockName names a code-block, whether or not its tile is loaded again.
type blockName struct {
	tile int
	window
}

// band decodes the coefficients of a window. own is the part of the window that no neighbouring
// area needs. Code-blocks that reach out of own are cached for the neighbours.
func (s synthesis[T]) band(w window, own image.Rectangle, dst wavelet.Plane[T]) error {
	clear(dst.Pix)
	for p := range s.t.precinctsUnder(w) {
		s.t.mu.Lock()
		err := s.t.readHeaders(p, &s.m.tolerance)
		s.t.mu.Unlock()
		if err != nil {
			return err
		}
		for b, bounds := range s.t.blocksUnder(w, p) {
			part := bounds.Intersect(w.bounds)
			to := dst.Pix[indexIn(w.bounds, part.Min):]
			if bounds.In(own) {
				if err := s.block(w, b, bounds.Size(), to, dst.Stride); err != nil {
					return err
				}
				continue
			}
			name := blockName{s.t.number, window{w.component, w.resolution, w.orientation, bounds}}
			kept, err := s.m.blockCache.Get(context.Background(), name, s.m.blockLimit(s.q.level), func() (any, int64, error) {
				samples := make([]T, count(bounds))
				return samples, int64(4*len(samples) + 256), s.block(w, b, bounds.Size(), samples, bounds.Dx())
			})
			if err != nil {
				return err
			}
			from := kept.([]T)[indexIn(bounds, part.Min):]
			for y := range part.Dy() {
				copy(to[y*dst.Stride:][:part.Dx()], from[y*bounds.Dx():])
			}
		}
	}
	return nil
}
