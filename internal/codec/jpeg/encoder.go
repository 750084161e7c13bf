package jpeg

import (
	"fmt"
	"slices"
	"sync"

	"halorun/internal/metadata"
)

// Options describe the image to be written.
type Options struct {
	Width, Height int // at most 65535
	Channels      int // 1 for grey, or 3 for RGB
	Quality       int // 1 to 100, as in libjpeg
	Sampling      metadata.Sampling
	Fineness      *metadata.Fineness // replaces Quality and Sampling, unless nil
	Meta          metadata.Metadata  // written as far as JPEG supports it
}

// Encoder encodes rows as baseline JPEG. It is safe for concurrent use.
type Encoder struct {
	o          Options
	h, v       int // sampling factors of luma; those of chroma are 1
	mcusX      int
	quant      [2][64]uint16
	divisors   [2]divisors
	workspaces sync.Pool // of *workspace
	header     func() []byte
	perSegment int // the largest size of a segment in bytes
}

// The quantisation tables of T.81, annex K.1, row by row.
var standardQuant = [2][64]uint16{
	{
		16, 11, 10, 16, 24, 40, 51, 61,
		12, 12, 14, 19, 26, 58, 60, 55,
		14, 13, 16, 24, 40, 57, 69, 56,
		14, 17, 22, 29, 51, 87, 80, 62,
		18, 22, 37, 56, 68, 109, 103, 77,
		24, 35, 55, 64, 81, 104, 113, 92,
		49, 64, 78, 87, 103, 121, 120, 101,
		72, 92, 95, 98, 112, 100, 103, 99,
	},
	{
		17, 18, 24, 47, 99, 99, 99, 99,
		18, 21, 26, 66, 99, 99, 99, 99,
		24, 26, 56, 99, 99, 99, 99, 99,
		47, 66, 99, 99, 99, 99, 99, 99,
		99, 99, 99, 99, 99, 99, 99, 99,
		99, 99, 99, 99, 99, 99, 99, 99,
		99, 99, 99, 99, 99, 99, 99, 99,
		99, 99, 99, 99, 99, 99, 99, 99,
	},
}

// worstBlock is the largest size of a block in bytes, after stuffing.
const worstBlock = 2 * worstPlain

// NewEncoder returns an Encoder, or an error that says which option is invalid.
func NewEncoder(o Options) (*Encoder, error) {
	switch {
	case o.Width < 1 || o.Height < 1 || o.Width > 65535 || o.Height > 65535:
		return nil, fmt.Errorf("a JPEG must have from 1 to 65535 pixels per side, not %d×%d", o.Width, o.Height)
	case o.Channels != 1 && o.Channels != 3:
		return nil, fmt.Errorf("unsupported JPEG with %d channels; supported: 1 and 3", o.Channels)
	case o.Quality < 1 || o.Quality > 100:
		return nil, fmt.Errorf("JPEG quality %d: use 1 to 100", o.Quality)
	case o.Sampling < metadata.Sampling420 || o.Sampling > metadata.Sampling444:
		return nil, fmt.Errorf("unknown JPEG sampling %d", o.Sampling)
	}
	e := &Encoder{h: 2, v: 2}
	e.quant[0], e.quant[1] = quantOf(o.Quality)
	if f := o.Fineness; f != nil {
		o.Sampling = f.Sampling
		for k := range f.Luma {
			e.quant[0][k], e.quant[1][k] = uint16(max(f.Luma[k], 1)), uint16(max(f.Chroma[k], 1))
		}
	}
	e.o = o
	if o.Channels == 1 || o.Sampling == metadata.Sampling444 {
		e.h, e.v = 1, 1
	} else if o.Sampling == metadata.Sampling422 {
		e.v = 1
	}
	e.mcusX = ceil(o.Width, 8*e.h)
	for i := range e.quant {
		e.divisors[i] = newDivisors(&e.quant[i])
	}
	e.perSegment = e.mcusX*e.blocksOfAnMCU()*worstBlock + 4
	e.header = sync.OnceValue(e.newHeader)
	e.workspaces.New = func() any { return e.newWorkspace() }
	return e, nil
}

func (e *Encoder) blocksOfAnMCU() int {
	if e.o.Channels == 1 {
		return 1
	}
	return e.h*e.v + 2
}

// SegmentRows returns the number of rows per segment, which is a row of MCUs. The last segment has
// the remaining rows.
func (e *Encoder) SegmentRows() int { return 8 * e.v }

// MostSegmentRows is a multiple of any SegmentRows.
const MostSegmentRows = 16

// Bound returns the largest possible size of a segment in bytes. Real images need far less.
func (e *Encoder) Bound() int { return e.perSegment }

// workspace holds the buffers for encoding a segment.
type workspace struct {
	stride int
	planes [3][]byte  // samples of one row of blocks, or two
	full   [2][]byte  // two rows of each chroma component, before they are reduced
	coefs  []int16    // a block of zeros, and then the rows of blocks of each component
	first  [3]int     // the first block of each component
	refs   []blockRef // in the order of the file
	down   int        // the rows of luma blocks for which refs holds
	bits   bitWriter
}

func (e *Encoder) newWorkspace() *workspace {
	s := &workspace{stride: 8*e.mcusX*e.h + 64}
	all := 1
	for c := range e.o.Channels {
		rows, blocks := 8, e.mcusX
		if c == 0 {
			rows, blocks = 8*e.v, e.mcusX*e.h*e.v
		} else {
			s.full[c-1] = make([]byte, 2*s.stride)
		}
		s.planes[c] = make([]byte, rows*s.stride)
		s.first[c], all = all, all+blocks+3
	}
	s.coefs = make([]int16, 64*all)
	return s
}

// Encode appends the segment that begins at row y, a multiple of SegmentRows, to dst. rows must be
// all rows of the segment, with Width·Channels bytes each.
func (e *Encoder) Encode(dst []byte, y int, rows [][]byte) ([]byte, error) {
	if want := min(e.SegmentRows(), e.o.Height-y); y < 0 || y%e.SegmentRows() != 0 || len(rows) != want {
		return nil, fmt.Errorf("jpeg: %d rows at row %d are not a segment", len(rows), y)
	}
	s := e.workspaces.Get().(*workspace)
	defer e.workspaces.Put(s)
	if e.o.Channels == 1 {
		e.takeGrey(s, rows)
	} else {
		e.takeRGB(s, rows)
	}
	down := ceil(len(rows), 8) // rows of luma blocks
	e.transform(s, 0, ceil(e.o.Width, 8), down, e.mcusX*e.h)
	for c := 1; c < e.o.Channels; c++ {
		e.transform(s, c, e.mcusX, 1, e.mcusX)
	}
	if y > 0 {
		dst = append(dst, 0xff, markerRST0+byte(y/e.SegmentRows()-1)&7)
	}
	if s.down != down {
		e.arrange(s, down)
	}
	return s.bits.blocks(dst, s.refs, s.coefs), nil
}

// takeGrey copies rows, and repeats the last samples to complete the blocks.
func (e *Encoder) takeGrey(s *workspace, rows [][]byte) {
	for i, row := range rows {
		to := s.planes[0][i*s.stride:][:s.stride]
		copy(to, row[:e.o.Width])
		extendRow(to, e.o.Width, 8*e.mcusX)
	}
	s.repeatRows(0, len(rows), 8)
}

// takeRGB converts rows to YCbCr and reduces the resolution of the chroma components. If the number
// of rows is odd, the last row is repeated to compute its chroma. The rows below repeat the last
// row of each plane.
func (e *Encoder) takeRGB(s *workspace, rows [][]byte) {
	across := 8 * ceil(e.o.Width, 8)
	for i, row := range rows {
		luma := s.planes[0][i*s.stride:][:s.stride]
		at := i % e.v * s.stride
		cb, cr := s.full[0][at:at+s.stride], s.full[1][at:at+s.stride]
		split(luma, cb, cr, row[:3*e.o.Width])
		extendRow(luma, e.o.Width, across)
		extendRow(cb, e.o.Width, 8*e.mcusX*e.h)
		extendRow(cr, e.o.Width, 8*e.mcusX*e.h)
		if i%e.v < e.v-1 && i < len(rows)-1 {
			continue
		}
		for c, full := range s.full {
			dst := s.planes[c+1][i/e.v*s.stride:][:s.stride]
			switch {
			case e.v == 2, e.h == 2 && arm && vectors: // with the same row twice, shrink equals halve
				shrink(dst, full, full[at:], 8*e.mcusX)
			case e.h == 2:
				halve(dst, full, 8*e.mcusX)
			default:
				copy(dst, full[:8*e.mcusX])
			}
		}
	}
	s.repeatRows(0, len(rows), 8*ceil(len(rows), 8))
	for c := 1; c < 3; c++ {
		s.repeatRows(c, ceil(len(rows), e.v), 8)
	}
}

// extendRow repeats the last of n samples until the row has to samples.
func extendRow(row []byte, n, to int) {
	for i := n; i < to; i++ {
		row[i] = row[n-1]
	}
}

// repeatRows repeats the last of n rows until the plane has to rows.
func (s *workspace) repeatRows(plane, n, to int) {
	p := s.planes[plane]
	for y := n; y < to; y++ {
		copy(p[y*s.stride:(y+1)*s.stride], p[(n-1)*s.stride:n*s.stride])
	}
}

// transform computes the coefficients of the blocks of a plane. room is the number of blocks that a
// row of coefficients has room for.
func (e *Encoder) transform(s *workspace, c, across, down, room int) {
	for y := range down {
		at := s.first[c] + y*room
		fdcts(s.coefs[64*at:], s.planes[c][8*y*s.stride:], s.stride, across, &e.divisors[min(c, 1)])
	}
}

// arrange lists the blocks of all MCUs of a segment with down rows of luma blocks.
func (e *Encoder) arrange(s *workspace, down int) {
	s.refs, s.down = slices.Grow(s.refs[:0], e.mcusX*e.blocksOfAnMCU()), down
	across := ceil(e.o.Width, 8)
	for mx := range e.mcusX {
		for y := range e.v {
			for x := mx * e.h; x < (mx+1)*e.h; x++ {
				ref := blockRef(3)
				if x < across && y < down {
					ref = blockRef(64 * (s.first[0] + y*e.mcusX*e.h + x))
				}
				s.refs = append(s.refs, ref)
			}
		}
		for c := 1; c < e.o.Channels; c++ {
			s.refs = append(s.refs, blockRef(64*(s.first[c]+mx)+c))
		}
	}
}
