package jpeg

import "encoding/binary"

// component is a component of a frame. Its sizes are those of the image, without the blocks that
// only complete an MCU.
type component struct {
	id            byte
	h, v          int // sampling factors
	group         int // v in the file: rows of blocks that are smoothed as one
	table         int // index of the quantisation table
	side          int // of a block, in samples: 8, or less if the image is shrunk
	width, height int // in samples
	across, down  int // in blocks
}

// frame is the content of a frame header.
type frame struct {
	width, height int // in the file
	side          int // of a block, in pixels, if all components had full size
	progressive   bool
	arithmetic    bool // the data is not Huffman-coded
	repeat        bool // chroma is enlarged without interpolation
	comps         []component
	h, v          int // the greatest sampling factors
	mcusX, mcusY  int // in scans of several components
}

// readFrame parses a frame header, SOF0 to SOF2, SOF9 or SOF10.
func readFrame(marker byte, body []byte) (*frame, error) {
	arithmetic := marker == markerSOF9 || marker == markerSOF10
	if marker > markerSOF2 && !arithmetic {
		return nil, unsupportedKind(marker)
	}
	if len(body) < 6 {
		return nil, damaged("its frame header is too short")
	}
	if body[0] != 8 {
		return nil, unsupportedDepth(body[0])
	}
	f := &frame{height: int(binary.BigEndian.Uint16(body[1:])), width: int(binary.BigEndian.Uint16(body[3:])), progressive: marker == markerSOF2 || marker == markerSOF10, arithmetic: arithmetic}
	n := int(body[5])
	if len(body) != 6+3*n {
		return nil, damaged("its frame header has %d bytes, which is wrong for %d components", len(body), n)
	}
	if f.width == 0 || f.height == 0 {
		return nil, damaged("its header says %d×%d pixels", f.width, f.height)
	}
	if n != 1 && n != 3 && n != 4 {
		return nil, unsupportedComponents(n)
	}
	for i := range n {
		b := body[6+3*i:]
		c := component{id: b[0], h: int(b[1] >> 4), v: int(b[1] & 15), group: int(b[1] & 15), table: int(b[2])}
		if c.h < 1 || c.h > 4 || c.v < 1 || c.v > 4 {
			return nil, damaged("a component has the sampling factors %d×%d; only 1 to 4 are valid", c.h, c.v)
		}
		if c.table > 3 {
			return nil, damaged("a component uses quantisation table %d; only 0 to 3 exist", c.table)
		}
		if n == 1 {
			c.h, c.v = 1, 1 // a single component always has full size
		}
		f.h, f.v = max(f.h, c.h), max(f.v, c.v)
		f.comps = append(f.comps, c)
	}
	f.mcusX, f.mcusY = ceil(f.width, 8*f.h), ceil(f.height, 8*f.v)
	for i := range f.comps {
		c := &f.comps[i]
		if f.h%c.h != 0 || f.v%c.v != 0 {
			return nil, unsupportedSampling(c, f)
		}
		c.across, c.down = ceil(f.width*c.h, 8*f.h), ceil(f.height*c.v, 8*f.v)
	}
	f.scale(8)
	return f, nil
}

// scale sets the sizes of all components for an image whose blocks have the given side: 1, 2, 4
// or 8. Components with fewer samples than the image are shrunk less, so that they need not be
// enlarged afterwards. Their size is doubled only in both directions at once, as in libjpeg's
// jdmaster.c.
func (f *frame) scale(side int) {
	f.side = side
	for i := range f.comps {
		c := &f.comps[i]
		c.side = side
		for c.side < 8 && f.h*side%(2*c.h*c.side) == 0 && f.v*side%(2*c.v*c.side) == 0 {
			c.side *= 2
		}
		c.width, c.height = ceil(f.width*c.h*c.side, 8*f.h), ceil(f.height*c.v*c.side, 8*f.v)
	}
}

// times returns how many times wider and taller the image is than a component.
func (f *frame) times(c *component) (x, y int) {
	return f.h * f.side / (c.h * c.side), f.v * f.side / (c.v * c.side)
}

func ceil(a, b int) int { return (a + b - 1) / b }
