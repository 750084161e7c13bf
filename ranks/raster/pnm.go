package raster

import (
	"bufio"
	"cmp"
	"errors"
	"fmt"
	"io"

	"halorun/internal/codec/metadata"
	"halorun/internal/option"
)

var (
	_ = register(Format{Name: "ppm", Title: "PPM", Extensions: []string{"ppm"}, order: 80, Writes: pnmEncoding(3, "P6")})
	_ = register(Format{Name: "pgm", Title: "PGM", Extensions: []string{"pgm"}, order: 81, Writes: pnmEncoding(1, "P5")})
	_ = register(Format{
		Name: "pnm", Title: "PNM", Extensions: []string{"pnm"}, Others: []string{"pbm"}, order: 82,
		Reads: Decoding{
			Code:  Code{Codec: "halorun/pnm", Doc: "PBM, PGM and PPM (P1 to P6); 8 and 16 bits"},
			Bands: true, Scale: true, parse: parsePNM,
			recognise: func(b []byte) bool {
				return len(b) > 2 && b[0] == 'P' && b[1] >= '1' && b[1] <= '6' && (isSpace(b[2]) || b[2] == '#')
			},
		},
		Writes: pnmEncoding(0, "P5 or P6"),
	})
)

func pnmEncoding(channels int, doc string) Encoding {
	return Encoding{
		Code: Code{Codec: "halorun/pnm", Doc: doc + "; 8 or 16 bits"}, Channels: channels, Types: unsignedTypes, bigEndian: true,
		header: func(o Output) ([]byte, bool) {
			kind := map[int]byte{1: '5', 3: '6'}[cmp.Or(channels, o.Channels)]
			return fmt.Appendf(nil, "P%c\n%d %d\n%.0f\n", kind, o.Width, o.Height, o.Type.White()), true
		},
	}
}

func isSpace(b byte) bool { return b == ' ' || b >= '\t' && b <= '\r' }

// parsePNM reads the header of a netpbm file. P1 to P3 are text, P4 to P6 binary; each group has
// bitmaps, grey and colour.
func parsePNM(src *io.SectionReader, o Options) (*header, error) {
	// The limit only excludes headers with very long comments.
	counted := &countingReader{r: bufio.NewReader(io.NewSectionReader(src, 0, min(src.Size(), 1<<20)))}
	h := &header{orientation: 1, expansion: 1}
	h.Channels, h.Depth = 1, 8
	number, maxval, err := h.numbers(counted)
	if err != nil {
		return nil, damaged("pnm", err)
	}
	body := counted.n // numbers has read the single white space after the last number
	text, bitmap := number <= '3', number == '1' || number == '4'
	if number == '3' || number == '6' {
		h.Channels = 3
	}
	f := sampleFormat{samples: h.Channels, kind: kind{'u', 1}, big: true, scale: o.Scale}
	if maxval > 255 {
		h.Depth, f.kind.bytes = 16, 2
		if o.Scale == nil {
			h.Notices = append(h.Notices, metadata.Reduced)
		}
	}
	switch {
	case bitmap:
		if err := o.check(&Format{Title: "PBM"}); err != nil {
			return nil, err
		}
	case text && len(o.Bands) > 0:
		return nil, option.Errorf("bands", " does not work with text formats (P2, P3); convert the file to binary with pnmtopnm")
	}
	switch {
	case text:
		h.stream = func(budget) (Stream, error) { return newTextStream(src, body, maxval, bitmap, o.Scale), nil }
	case bitmap:
		h.Depth = 1
		err = h.setBitmap(body, src.Size())
	default:
		if f.pick, err = o.bands(f.samples); err != nil {
			return nil, err
		}
		err = h.setRows(f, o, body, src.Size())
	}
	if err != nil {
		return nil, damaged("pnm", err)
	}
	return h, nil
}

// numbers reads the numbers at the start of a netpbm file: the format, width, height and the
// largest sample. The largest sample of a bitmap is 1.
func (h *header) numbers(c *countingReader) (number byte, maxval int, err error) {
	if number, err = c.kind(); err != nil {
		return 0, 0, err
	}
	maxval = 1
	wanted := []*int{&h.Width, &h.Height, &maxval}
	if number == '1' || number == '4' {
		wanted = wanted[:2]
	}
	for _, v := range wanted {
		if *v, err = c.number(); err != nil {
			return 0, 0, err
		}
	}
	if maxval < 1 || maxval > 65535 {
		return 0, 0, fmt.Errorf("its maximum sample value is %d; it must be from 1 to 65535", maxval)
	}
	return number, maxval, nil
}

// setBitmap completes the header of a bitmap whose rows begin at byte body, in a file of size
// bytes. Each row begins with a new byte, and 1 is black.
func (h *header) setBitmap(body, size int64) error {
	h.expansion = 8
	if h.Width < 1 || h.Height < 1 {
		return nil // the caller reports this
	}
	rowBytes := (int64(h.Width) + 7) / 8
	if (size-body)/int64(h.Height) < rowBytes {
		return fmt.Errorf("the file is too short: %d×%d pixels need %d bytes per row, and the file has %d bytes", h.Width, h.Height, rowBytes, size)
	}
	h.place = &storedRows{
		rowBytes: int(rowBytes),
		offset:   func(y int) int64 { return body + int64(y)*rowBytes },
		convert:  &conversion{pixels: 8, bytes: 1, channels: 1, apply: fromBits},
	}
	return nil
}

// fromBits converts bits to samples, the most significant bit first: 0 becomes 255, and 1 becomes
// 0.
func fromBits(dst, src []byte) {
	for i := range dst {
		dst[i] = byte(int(src[i/8]>>(7-i%8)&1) - 1)
	}
}

// textStream reads the samples of P1 to P3.
type textStream struct {
	c      *countingReader
	bitmap bool
	table  []byte // the delivered value of each number
}

func newTextStream(src *io.SectionReader, body int64, maxval int, bitmap bool, scale *Scale) *textStream {
	c := &countingReader{r: bufio.NewReaderSize(io.NewSectionReader(src, body, src.Size()-body), 64<<10)}
	t := &textStream{c: c, bitmap: bitmap, table: make([]byte, maxval+1)}
	for v := range t.table {
		switch {
		case bitmap:
			t.table[v] = byte(v - 1) // 1 is black
		case scale != nil:
			t.table[v] = scale.apply(float64(v))
		case maxval > 255:
			t.table[v] = byte(v >> 8)
		default:
			t.table[v] = byte(v * 255 / maxval) // OpenCV does not scale the binary formats
		}
	}
	return t
}

func (t *textStream) ReadRows(dst [][]byte) error {
	for _, row := range dst {
		for i := range row {
			v, err := t.number()
			if err != nil {
				return err
			}
			row[i] = t.table[min(v, len(t.table)-1)]
		}
	}
	return nil
}

func (t *textStream) number() (int, error) {
	if !t.bitmap {
		return t.c.number()
	}
	b, err := t.c.digit() // the digits of a bitmap may follow each other without space
	return min(1, int(b)-'0'), err
}

func (t *textStream) Close() error { return nil }

// countingReader reads the tokens of a netpbm file and counts the bytes.
type countingReader struct {
	r *bufio.Reader
	n int64
}

func (c *countingReader) byte() (byte, error) {
	b, err := c.r.ReadByte()
	if err == nil {
		c.n++
	}
	return b, err
}

func (c *countingReader) kind() (byte, error) {
	if _, err := c.byte(); err != nil {
		return 0, err
	}
	return c.byte()
}

// skipLine skips the rest of a comment.
func (c *countingReader) skipLine() error {
	for {
		if b, err := c.byte(); err != nil || b == '\n' || b == '\r' {
			return err
		}
	}
}

// digit returns the next digit. It skips white space and comments.
func (c *countingReader) digit() (byte, error) {
	for {
		b, err := c.byte()
		if err != nil {
			return 0, err
		}
		switch {
		case b >= '0' && b <= '9':
			return b, nil
		case b == '#':
			if err := c.skipLine(); err != nil {
				return 0, err
			}
		case !isSpace(b):
			return 0, fmt.Errorf("found %q instead of a number", b)
		}
	}
}

// number reads a number and the byte after it.
func (c *countingReader) number() (int, error) {
	b, err := c.digit()
	if err != nil {
		return 0, err
	}
	v := 0
	for {
		v = v*10 + int(b-'0')
		if v > 1<<31-1 {
			return 0, errors.New("it contains a number above 2147483647")
		}
		b, err = c.byte()
		switch {
		case err == io.EOF || err == nil && isSpace(b):
			return v, nil
		case err != nil:
			return 0, err
		case b == '#':
			return v, c.skipLine()
		case b < '0' || b > '9':
			return 0, fmt.Errorf("found %q in a number", b)
		}
	}
}
