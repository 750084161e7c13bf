package gif

import (
	"bufio"
	"compress/lzw"
	"encoding/binary"
	"io"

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
	return &Writer{Segments: scratch.Segments{Make: make}, Output: o, to: to}
}

// Finish writes the GIF.
func (w *Writer) Finish() error {
	defer w.File.Close()
	all, size := newColours(), most
	if err := w.pixels(func(r, g, b byte, visible bool) error {
		if visible {
			all.add(r, g, b)
		} else {
			size = most - 1
		}
		return nil
	}); err != nil {
		return err
	}
	palette, transparent := all.palette(size), size < most
	near := newNearest(palette)
	if transparent {
		palette = append(palette, [3]byte{})
	}
	bits := 1
	for 1<<bits < len(palette) {
		bits++
	}
	to := bufio.NewWriterSize(w.to, 64<<10)
	if err := w.writeHead(to, palette, bits, transparent); err != nil {
		return err
	}
	codes := max(2, bits)
	if err := to.WriteByte(byte(codes)); err != nil {
		return err
	}
	parts := &parts{to: to}
	packed := lzw.NewWriter(parts, lzw.LSB, codes)
	row := make([]byte, 0, 64<<10)
	if err := w.pixels(func(r, g, b byte, visible bool) error {
		index := byte(len(palette) - 1)
		if visible {
			index = near.index(r, g, b)
		}
		row = append(row, index)
		if len(row) < cap(row) {
			return nil
		}
		_, err := packed.Write(row)
		row = row[:0]
		return err
	}); err != nil {
		return err
	}
	if _, err := packed.Write(row); err != nil {
		return err
	}
	if err := packed.Close(); err != nil {
		return err
	}
	if err := parts.flush(); err != nil {
		return err
	}
	if _, err := to.Write([]byte{0, blockEnd}); err != nil {
		return err
	}
	return to.Flush()
}

// writeHead writes everything before the pixels. The palette has 2 to the power of bits colours.
// transparent refers to the last one in palette.
func (w *Writer) writeHead(to io.Writer, palette [][3]byte, bits int, transparent bool) error {
	b := []byte("GIF89a")
	b = binary.LittleEndian.AppendUint16(b, uint16(w.Width))
	b = binary.LittleEndian.AppendUint16(b, uint16(w.Height))
	b = append(b, hasColours|7<<4|byte(bits-1), 0, 0)
	for _, c := range palette {
		b = append(b, c[:]...)
	}
	b = append(b, make([]byte, 3*(1<<bits-len(palette)))...)
	if transparent {
		const backgroundAt = 11
		b[backgroundAt] = byte(len(palette) - 1)
		b = append(b, blockExtension, graphicControl, 4, 1, 0, 0, b[backgroundAt], 0)
	}
	b = append(b, blockImage, 0, 0, 0, 0)
	b = binary.LittleEndian.AppendUint16(b, uint16(w.Width))
	b = binary.LittleEndian.AppendUint16(b, uint16(w.Height))
	_, err := to.Write(append(b, 0))
	return err
}

// pixels calls do for each pixel, from top to bottom.
func (w *Writer) pixels(do func(r, g, b byte, visible bool) error) error {
	buf := make([]byte, pieceBytes/w.Channels*w.Channels)
	colours := (w.Channels - 1) | 1
	for at := int64(0); at < w.Size; {
		part := buf[:min(int64(len(buf)), w.Size-at)]
		if _, err := w.File.ReadAt(part, at); err != nil {
			return err
		}
		at += int64(len(part))
		for n := w.Channels; len(part) >= n; part = part[n:] {
			if err := do(part[0], part[colours/2], part[colours-1], n == colours || part[colours] >= 128); err != nil {
				return err
			}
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
