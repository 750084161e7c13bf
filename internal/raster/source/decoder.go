package source

import (
	"image"

	"halorun/internal/codec/jpeg"
	"halorun/internal/raster/chunkrows"
	"halorun/internal/storage"
)

// Decoder is the Source of a codec.
type Decoder struct {
	Header *Header
	Cost   Chunks
	// Decode fills a box, which has all columns if Cost says WholeRows.
	Decode func(Box) error

	// These may be nil.

	// Locate adds to v the bytes that decoding an area will read.
	Locate  func(area image.Rectangle, v *storage.Prefetch)
	Decoded func() int64       // pixels so far; nil: only those of the boxes are decoded
	Damage  func() jpeg.Damage // the worst so far; nil: damaged files are refused

	free    func()
	counter Counter
}

// Decoder returns the source of a codec that decodes any box. It derives the memory from the chunks.
func (h *Header) Decoder(c Chunks, decode func(Box) error) *Decoder {
	return &Decoder{Header: h, Cost: c.WithMemory(&h.Info), Decode: decode}
}

// Describe implements Source.
func (d *Decoder) Describe() *Header { return d.Header }

// Chunks implements Source.
func (d *Decoder) Chunks() Chunks {
	c := d.Cost
	c.Prefetches = d.Locate != nil
	return c
}

// Read implements Source.
func (d *Decoder) Read(b Box) (err error) {
	defer Recover(&err)
	if !d.Cost.WholeRows || b.Dx() == d.Header.Width {
		d.counter.Count(b)
		return d.Decode(b)
	}
	whole, done := BorrowBox(image.Rect(0, b.Min.Y, d.Header.Width, b.Max.Y), b.PixelBytes)
	defer done()
	err = d.Read(whole)
	b.CopyFrom(whole)
	return err
}

// Prefetch implements Source.
func (d *Decoder) Prefetch(area image.Rectangle, v *storage.Prefetch) {
	if d.Cost.WholeRows {
		area.Min.X, area.Max.X = 0, d.Header.Width
	}
	if d.Locate != nil {
		d.Locate(area, v)
	}
}

// Tally implements Source.
func (d *Decoder) Tally() Tally {
	t := d.counter.Tally()
	if d.Decoded != nil {
		t.Decoded = d.Decoded()
	}
	if d.Damage != nil {
		t.Damage = Damage(d.Damage()) * damageSources
	}
	return t
}

// Close implements Source.
func (d *Decoder) Close() {
	if d.free != nil {
		d.free()
	}
}

// Converted passes the pixels of a codec that knows nothing of steps through that of the header, and returns d. The
// codec must deliver whole samples, interleaved.
func (d *Decoder) Converted() *Decoder {
	h, decode := d.Header, d.Decode
	step, storedBytes := h.Step, h.Stored.Bands*h.Stored.Type.Bytes()
	if step.Copies() {
		return d
	}
	convert := func(part Box) error {
		stored, done := BorrowBox(part.Rectangle, storedBytes)
		defer done()
		if err := decode(stored); err != nil {
			return err
		}
		for i, row := range part.Rows() {
			step.Row(row, stored.Rows()[i:i+1], 0, nil)
		}
		return nil
	}
	cells := d.Cost.Grid
	if d.Cost.FromTop {
		cells = chunkrows.Grid{Width: h.Width, Height: max(1, conversionBytes/storedBytes/h.Width)}
	}
	d.Decode = convert
	if cells.Any() {
		d.Decode = func(b Box) error { return b.Assemble(cells, convert) }
	}
	return d
}
