package view

import (
	"image"

	"halorun/internal/raster/chunkrows"
	"halorun/internal/raster/source"
	"halorun/internal/storage"
)

// Stack has the planes of a tall view. The sources that it opens count what they decode, and word their errors.
type Stack struct {
	*source.StackInfo
	Plane      func(plane int) (source.Source, error)
	Layer      func(planes []int) (source.Source, error)
	Prefetches bool // the sources request their bytes themselves
	Budget     source.Budget
}

// Tall returns the one plane whose rows have the numbers of a Strip. Unused rows are undefined.
func (s Stack) Tall(n *source.Numbering) source.Source {
	h := &source.Header{Info: *n.Info, Budget: &s.Budget}
	t := &tall{s, n, newRecent(keptOpen, s.Plane)}
	return source.OnClose(t.decoder(h), t.planes.close)
}

func (t *tall) decoder(h *source.Header) *source.Decoder {
	h.Height = t.Rows(t.Count)
	d := h.Decoder(source.Chunks{Grid: t.Strip.Tall(), Work: t.Work, Shared: t.Strip.Shared}, t.read)
	if t.Prefetches {
		d.Locate = t.prefetch
	}
	return d
}

// tall reads a stack as one tall plane. A Strip numbers the rows of all planes in the order of
// their chunks, and row n of the tall plane is the row with number n. Planes that share chunks (a
// layer) are decoded together.
type tall struct {
	Stack
	*source.Numbering // nil if the stack has no Strip

	planes *recent
}

// keptOpen is how many planes stay open, for the threads and for what is requested ahead of them.
const keptOpen = 32

func (t *tall) read(b source.Box) (err error) {
	for planes, rows := range t.Parts(chunkrows.Span{Lo: b.Min.Y, Hi: b.Max.Y}) {
		if t.Depth > 1 {
			err = t.readLayer(planes, rows, b)
		} else {
			err = t.readPlane(planes[0], planes[0]*t.Down*t.Height, b)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// readPlane fills the part of a box that lies on a plane, which begins at the given row.
func (t *tall) readPlane(plane, top int, b source.Box) error {
	b.Rectangle = b.Sub(image.Pt(0, top))
	area := b.Intersect(t.Forms[t.FormOf(plane)].Info.Bounds())
	if area.Empty() {
		return nil
	}
	s, done, err := t.planes.borrow(plane)
	if err != nil {
		return err
	}
	defer done()
	return s.Read(b.Part(area))
}

// readLayer reads some rows of all planes of a layer, as far as a box has their numbers.
func (t *tall) readLayer(planes []int, rows chunkrows.Span, b source.Box) error {
	height := rows.Hi - rows.Lo
	all, to := make([][]byte, 0, len(planes)*height), make([][][]byte, len(planes))
	unwanted := make([]byte, b.Dx()*b.PixelBytes)
	for i, plane := range planes {
		first := len(all)
		for run := range t.Runs(plane, rows) {
			for n := run.Lo; n < run.Hi; n++ {
				if n < b.Min.Y || n >= b.Max.Y {
					all = append(all, unwanted)
				} else {
					all, to[i] = append(all, b.Rows()[n-b.Min.Y]), all[first:first+height]
				}
			}
		}
	}
	wanted := source.BoxAt(b.Min.X, rows.Lo, b.PixelBytes, to...)
	if wanted.Empty() {
		return nil
	}
	layer, err := t.Layer(planes)
	if err != nil {
		return err
	}
	defer layer.Close()
	return layer.Read(wanted)
}

func (t *tall) prefetch(area image.Rectangle, v *storage.Prefetch) {
	for planes, rows := range t.Parts(chunkrows.Span{Lo: area.Min.Y, Hi: area.Max.Y}) {
		part := image.Rect(area.Min.X, rows.Lo, area.Max.X, rows.Hi)
		if t.Depth == 1 {
			if s, done, err := t.planes.borrow(planes[0]); err == nil {
				s.Prefetch(part, v)
				done()
			}
		} else if layer, err := t.Layer(planes); err == nil {
			v.AtEnd(layer.Close)
			layer.Prefetch(part, v)
		}
	}
}
