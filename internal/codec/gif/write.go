package gif

import (
	"bufio"
	"bytes"
	"cmp"
	"compress/lzw"
	"encoding/binary"
	"io"
	"math"

	"halorun/internal/metadata"
	"halorun/internal/scratch"
)

// Output describes an image to be written. The last of 2 or 4 channels is alpha.
type Output struct{ Width, Height, Channels int }

const pieceBytes = 1 << 20

// Writer keeps the segments until all have arrived. It then writes a GIF.
type Writer struct {
	scratch.Segments
	Output
	to io.Writer
}

// NewWriter returns a Writer to a file or stream.
func NewWriter(o Output, to io.Writer, make scratch.Maker) *Writer {
	return &Writer{Make: make, Output: o, to: to}
}

// Finish writes the GIF.
func (w *Writer) Finish() error {
	defer w.File.Close()
	return w.Write(w.to, w.File, metadata.Animation{})
}

// Write writes a GIF of the frames whose rows follow each other. Without delays, there is one.
func (o Output) Write(file io.Writer, rows io.ReaderAt, a metadata.Animation) error {
	frames, size := max(1, len(a.Delays)), int64(o.Width)*int64(o.Height)*int64(o.Channels)
	e := encoder{Output: o, Animation: a, rows: rows, size: size, to: bufio.NewWriterSize(file, 64<<10)}
	mayClear := frames > 1 && o.Channels%2 == 0 // it is an animation with alpha
	for n := 0; mayClear && !e.clears && n < frames; n++ {
		err := e.pixels(n, false, func(_, _, _ byte, visible bool) { e.clears = e.clears || !visible })
		if err != nil {
			return err
		}
	}
	for n := range frames {
		if err := e.writeFrame(n, n > 0 && !e.clears); err != nil {
			return err
		}
	}
	_ = e.to.WriteByte(blockEnd) // Flush returns the first error
	return e.to.Flush()
}

// encoder writes the frames of a GIF. Each has the full size, and a palette of its own.
type encoder struct {
	Output
	metadata.Animation
	rows io.ReaderAt
	size int64 // of a frame's rows
	to   *bufio.Writer
	near nearest
	// clears says that some frame has transparent pixels. They would show the frame before it, so each one is cleared.
	clears  bool
	elapsed int // the milliseconds of the frames so far
}

// writeFrame writes frame n. With changes, pixels that equal those of the frame before are transparent, which saves bytes
// and colours.
func (e *encoder) writeFrame(n int, changes bool) error {
	all, transparent := newColours(), false
	if err := e.pixels(n, changes, func(r, g, b byte, visible bool) {
		if visible {
			all.add(r, g, b)
		} else {
			transparent = true
		}
	}); err != nil {
		return err
	}
	full := len(all.exact) == most // a transparent index would cost an exact colour
	if changes && full {
		return e.writeFrame(n, false)
	}
	// Some programs clear a frame without a transparent index to an opaque colour.
	transparent = transparent || (e.clears && !full)

	size := most
	if transparent {
		size--
	}
	palette := all.palette(size)
	e.near.use(palette)
	if transparent {
		palette = append(palette, [3]byte{})
	}
	bits := 1
	for 1<<bits < len(palette) {
		bits++
	}
	codes := max(2, bits)
	_, _ = e.to.Write(append(e.head(n, palette, bits, transparent), byte(codes)))

	parts := &parts{to: e.to}
	packed := lzw.NewWriter(parts, lzw.LSB, codes)
	row := make([]byte, 0, 64<<10)
	if err := e.pixels(n, changes, func(r, g, b byte, visible bool) {
		index := byte(len(palette) - 1)
		if visible {
			index = e.near.index(r, g, b)
		}
		if row = append(row, index); len(row) == cap(row) {
			_, _ = packed.Write(row) // Close returns the first error
			row = row[:0]
		}
	}); err != nil {
		return err
	}
	_, _ = packed.Write(row)
	return cmp.Or(packed.Close(), parts.flush(), e.to.WriteByte(0))
}

// head returns everything before the pixels of frame n. The palette has 2 to the power of bits colours.
// transparent refers to the last one in palette.
func (e *encoder) head(n int, palette [][3]byte, bits int, transparent bool) (b []byte) {
	number := func(b []byte, v int) []byte {
		return binary.LittleEndian.AppendUint16(b, uint16(min(v, math.MaxUint16)))
	}
	table := make([]byte, 3<<bits)
	for i, c := range palette {
		copy(table[3*i:], c[:])
	}
	var control, index byte
	if transparent {
		control, index = 1, byte(len(palette)-1)
	}

	// The first frame's palette is the global one.
	flags := hasColours | byte(bits-1)
	if n == 0 {
		b = number(number([]byte("GIF89a"), e.Width), e.Height)
		b = append(append(b, flags|7<<4, index, 0), table...)
		flags, table = 0, nil
	}
	if n == 0 && e.Delays != nil && e.Plays != 1 {
		b = append(append(b, blockExtension, application, byte(len(loops))), loops...)
		b = append(number(append(b, 3, 1), max(0, e.Plays-1)), 0)
	}

	delay := 0
	if e.Delays != nil { // rounding the times instead of the delays keeps the speed
		before := (e.elapsed + tick/2) / tick
		e.elapsed += e.Delays[n]
		delay = (e.elapsed+tick/2)/tick - before
		if e.clears {
			control |= disposeClear << 2
		} else {
			control |= disposeKeep << 2
		}
	}
	if control != 0 {
		b = append(number(append(b, blockExtension, graphicControl, 4, control), delay), index, 0)
	}
	b = number(number(append(b, blockImage, 0, 0, 0, 0), e.Width), e.Height)
	return append(append(b, flags), table...)
}

// pixels calls do for each pixel of frame n, from top to bottom. With changes, only those are visible that differ from the
// frame before.
func (e *encoder) pixels(n int, changes bool, do func(r, g, b byte, visible bool)) error {
	piece := min(e.size, int64(pieceBytes/e.Channels*e.Channels))
	buf, before := make([]byte, piece), make([]byte, piece)
	colours := (e.Channels - 1) | 1
	for at, end := int64(n)*e.size, int64(n+1)*e.size; at < end; at += piece {
		part := buf[:min(piece, end-at)]
		_, err := e.rows.ReadAt(part, at)
		if err == nil && changes {
			_, err = e.rows.ReadAt(before[:len(part)], at-e.size)
		}
		if err != nil {
			return err
		}
		for i := 0; i < len(part); i += e.Channels {
			p := part[i:]
			opaque := e.Channels == colours || p[colours] >= 128
			same := changes && bytes.Equal(p[:colours], before[i:i+colours])
			do(p[0], p[colours/2], p[colours-1], opaque && !same)
		}
	}
	return nil
}

// parts divides data into parts of up to 255 bytes, with their length before them.
type parts struct {
	to  io.Writer
	buf [256]byte
	n   int
}

// Write implements io.Writer.
func (p *parts) Write(b []byte) (int, error) {
	for done := 0; done < len(b); {
		n := copy(p.buf[1+p.n:], b[done:])
		p.n, done = p.n+n, done+n
		if p.n == 255 {
			if err := p.flush(); err != nil {
				return done, err
			}
		}
	}
	return len(b), nil
}

func (p *parts) flush() error {
	if p.n == 0 {
		return nil
	}
	p.buf[0] = byte(p.n)
	_, err := p.to.Write(p.buf[:1+p.n])
	p.n = 0
	return err
}
