package jpeg

import (
	"image"
	"slices"

	"halorun/internal/byterange"
	"halorun/internal/rowbuf"
)

// InAreas prepares for ReadArea instead of ReadRows, and reports whether the file allows that. It
// must precede Guess, since areas need entry points within rows.
func (m *Image) InAreas() bool {
	m.inAreas = !m.Keeps() && !m.frame.arithmetic
	return m.inAreas
}

// AreaSize returns the size of an area that is worth entering each of its rows of MCUs.
func (m *Image) AreaSize() image.Point { return image.Pt(32, 128).Mul(m.frame.side) }

// ReadArea fills dst with the pixels from column x and row y on. It is safe for concurrent use.
// Damage and errors are those of the whole file.
func (m *Image) ReadArea(x, y int, dst [][]byte) error {
	t, err := m.entriesUpTo(m.first.mcus())
	if err != nil {
		return err
	}
	mcus := m.mcusOf(image.Rect(x, y, x+len(dst[0])/m.Channels, y+len(dst)))
	narrow := m.window(mcus.Min.X, mcus.Max.X)
	d, err := newSequential(narrow)
	if err != nil {
		return err
	}
	s := &Stream{planes: d.planes, decoder: columns{d, t, mcus.Min.X, m.first.mcusX}}
	defer s.Close()
	s.seek(y)
	s.band = s.first

	row := rowbuf.New(1, narrow.Width*m.Channels)
	left := (x - mcus.Min.X*m.frame.side*m.frame.h) * m.Channels
	for _, to := range dst {
		if err := s.ReadRows(row); err != nil {
			return err
		}
		copy(to, row[0][left:])
	}
	return nil
}

// mcusOf returns the MCUs that an area needs. Interpolation reaches into its neighbours.
func (m *Image) mcusOf(area image.Rectangle) image.Rectangle {
	f := m.frame
	width, height := f.side*f.h, f.side*f.v
	mcus := image.Rect(area.Min.X/width, area.Min.Y/height-1, ceil(area.Max.X, width), ceil(area.Max.Y, height)+1)
	if f.h > 1 && f.side > 1 {
		mcus.Min.X, mcus.Max.X = mcus.Min.X-1, mcus.Max.X+1
	}
	if m.Damage() == Incomplete { // sequential.ranOut affects a whole chunk
		mcus.Min.X, mcus.Max.X = mcus.Min.X/chunkMCUs*chunkMCUs, ceil(mcus.Max.X, chunkMCUs)*chunkMCUs
	}
	return mcus.Intersect(image.Rect(0, 0, f.mcusX, f.mcusY))
}

// window returns an image that is as wide as the columns of MCUs from left to right-1.
func (m *Image) window(left, right int) *Image {
	f, first := *m.frame, *m.first
	f.comps = slices.Clone(f.comps)
	f.width = min(f.width, 8*f.h*right) - 8*f.h*left
	f.mcusX, first.mcusX = right-left, right-left
	f.scale(f.side)
	return &Image{
		Width: ceil(f.width*f.side, 8), Height: m.Height, Channels: m.Channels, Inks: m.Inks, colour: m.colour,
		src: m.src, size: m.size, frame: &f, tables: m.tables, first: &first, tolerance: tolerance{most: m.tolerance.most},
	}
}

// columns is the bandDecoder of a window.
type columns struct {
	*sequential
	entries      Entries
	left, across int // MCUs before the window, and in a row of the file
}

func (c columns) decode(band int, _ bool) error {
	first := band*c.across + c.left
	c.portion = int(min(c.entries.bytesOf(first, first+c.scan.mcusX).Len(), sourceSize))
	if err := c.enter(c.entries[c.entries.before(first)], first); err != nil {
		return err
	}
	return c.decodeMCUs(band, false)
}

// bytesOf returns about which bytes a decoder reads for the MCUs from first to end-1.
func (t Entries) bytesOf(first, end int) byterange.Range {
	from, to := t[t.before(first)], t[min(t.before(end-1)+1, len(t)-1)]
	return byterange.Range{From: from.bit / 8, To: max(from.bit, to.bit)/8 + sourceAhead + blockAhead}
}

// Locate returns about which bytes an area needs, as far as the entry points are known.
func (m *Image) Locate(area image.Rectangle) (all byterange.Set) {
	t, _ := m.entriesUpTo(-1) // reading reports the error
	mcus := m.mcusOf(area)
	for y := mcus.Min.Y; y < mcus.Max.Y; y++ {
		all = all.With(t.bytesOf(y*m.first.mcusX+mcus.Min.X, y*m.first.mcusX+mcus.Max.X))
	}
	return all
}
