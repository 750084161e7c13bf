package netpbm

import (
	"bufio"
	"errors"
	"fmt"
	"io"

	"halorun/internal/raster/source"
	"halorun/internal/samples"
)

// IsSpace reports whether a byte separates the words of a header.
func IsSpace(b byte) bool { return b == ' ' || b >= '\t' && b <= '\r' }

// ParsePNM reads the header of a netpbm file. P1 to P3 are text, P4 to P6 binary; each group has
// bitmaps, grey and colour.
func ParsePNM(src *io.SectionReader) (*source.Header, error) {
	// The limit only excludes headers with very long comments.
	counted := &countingReader{r: bufio.NewReader(io.NewSectionReader(src, 0, min(src.Size(), 1<<20)))}
	h := &source.Header{Orientation: 1, Expansion: 1}
	number, maxval, err := readNumbers(h, counted)
	if err != nil {
		return nil, source.Damaged("pnm", err)
	}
	body := counted.n // numbers has read the single white space after the last number
	text, bitmap := number <= '3', number == '1' || number == '4'
	h.Stored = layoutOf(1, maxval)
	if number == '3' || number == '6' {
		h.Stored = layoutOf(3, maxval)
	}
	l := &h.Stored
	l.Inverted = bitmap
	if text {
		l.Stretched, l.Big = true, false // OpenCV does not stretch the binary formats
		h.SetStream(0, func(source.Budget) (source.Stream, error) { return newTextStream(src, body, maxval, bitmap), nil })
		return h, nil
	}
	if bitmap {
		l.Bits = 1
	}
	if err := h.SetRows(body, src.Size()); err != nil {
		return nil, source.Damaged("pnm", err)
	}
	return h, nil
}

// layoutOf returns the layout of binary samples up to maxval.
func layoutOf(bands, maxval int) samples.Layout {
	l := samples.Plain(bands, 8)
	if maxval > 255 {
		l = samples.Plain(bands, 16)
	}
	l.Big, l.White = true, float64(maxval)
	return l
}

// readNumbers reads the numbers at the start of a netpbm file: the format, width, height and the
// largest sample. The largest sample of a bitmap is 1.
func readNumbers(h *source.Header, c *countingReader) (number byte, maxval int, err error) {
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

// textStream reads the samples of P1 to P3.
type textStream struct {
	c      *countingReader
	maxval int
	bitmap bool
}

func newTextStream(src *io.SectionReader, body int64, maxval int, bitmap bool) *textStream {
	c := &countingReader{r: bufio.NewReaderSize(io.NewSectionReader(src, body, src.Size()-body), 64<<10)}
	return &textStream{c, maxval, bitmap}
}

func (t *textStream) ReadRows(dst [][]byte) error {
	for _, row := range dst {
		for i := 0; i < len(row); i++ {
			v, err := t.number()
			if err != nil {
				return err
			}
			v = min(v, t.maxval)
			row[i] = byte(v)
			if t.maxval > 255 {
				i++
				row[i] = byte(v >> 8)
			}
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
		case !IsSpace(b):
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
		case err == io.EOF || err == nil && IsSpace(b):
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
