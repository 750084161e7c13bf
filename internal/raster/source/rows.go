package source

import (
	"fmt"
	"image"

	"halorun/internal/samples"
	"halorun/internal/storage"
)

// Rows locates the uncompressed rows of an image in its file.
type Rows struct {
	Bytes   int
	Offset  func(y int) int64
	Convert *Conversion // from stored rows to rows of the image; nil: none is needed
}

// columns locates n columns from x on, in an image of the given width. Pixels must have whole bytes
// unless these are all columns.
func (p *Rows) columns(x, n, width int) *Rows {
	if n == width {
		return p
	}
	size := p.Bytes / width
	return &Rows{Bytes: n * size, Offset: func(y int) int64 { return p.Offset(y) + int64(x*size) }, Convert: p.Convert}
}

// Read fills dst with rows, beginning with row y.
func (p *Rows) Read(f storage.File, y int, dst [][]byte) error {
	if p.Convert != nil {
		return p.readConverted(f, y, dst)
	}
	return p.Adjacent(y, dst, func(rows [][]byte, at int64) error {
		_, err := f.Object.ReadAt(f.Context, at, rows...)
		return TruncatedError(err)
	})
}

// Adjacent calls do for each run of rows that are adjacent in the file.
func (p *Rows) Adjacent(y int, rows [][]byte, do func([][]byte, int64) error) error {
	for len(rows) > 0 {
		at, n := p.Offset(y), 1
		for n < len(rows) && p.Offset(y+n) == at+int64(n)*int64(p.Bytes) {
			n++
		}
		if err := do(rows[:n], at); err != nil {
			return err
		}
		y, rows = y+n, rows[n:]
	}
	return nil
}

// SetRows completes the header of an image whose rows are stored uncompressed from byte body on, in a
// file of size bytes. Each row begins with a new byte.
func (h *Header) SetRows(body, size int64) error {
	bits := h.Stored.Bands * h.Stored.Bits
	h.Orientation, h.Expansion = 1, int64(max(1, 8/bits))
	if h.Width < 1 || h.Height < 1 {
		return nil // the caller reports this
	}
	rowBytes := (int64(h.Width)*int64(bits) + 7) / 8
	if (size-body)/int64(h.Height) < rowBytes {
		return fmt.Errorf("the file is too short: %d×%d pixels need %d bytes per row, and the file has %d bytes", h.Width, h.Height, rowBytes, size)
	}
	h.SetPlace(int(rowBytes), func(y int) int64 { return body + int64(y)*rowBytes })
	return nil
}

// SetPlace completes the header of an image whose rows lie in the file as Stored describes them.
func (h *Header) SetPlace(rowBytes int, offset func(y int) int64) {
	h.Deliver = func(s *samples.Step) (Source, error) {
		p, bits := &Rows{Bytes: rowBytes, Offset: offset}, h.Stored.Bands*h.Stored.Bits
		if !s.Copies() {
			p.Convert = &Conversion{Pixels: max(1, 8/bits), Bytes: max(1, bits/8), PixelBytes: s.PixelBytes()}
			p.Convert.Apply = func(dst, src []byte) { s.Row(dst, [][]byte{src}, 0, nil) }
		}
		return h.Uncompressed(p), nil
	}
}

// Uncompressed returns the source of rows in the header's file.
func (h *Header) Uncompressed(p *Rows) Source {
	f, width := h.File.File, h.Width
	cost := Chunks{InFile: p, WholeRows: p.Convert != nil && p.Convert.Pixels > 1}
	d := h.Decoder(cost, func(b Box) error { return p.columns(b.Min.X, b.Dx(), width).Read(f, b.Min.Y, b.Rows()) })
	if storage.TakesPrefetch(f.Object) {
		d.Locate = func(area image.Rectangle, v *storage.Prefetch) {
			part := p.columns(area.Min.X, area.Dx(), width)
			for y := area.Min.Y; y < area.Max.Y; y++ {
				v.Add(f.Object, part.Offset(y), int64(part.Bytes))
			}
		}
	}
	return d
}
