package mosaic

import (
	"cmp"
	"errors"
	"fmt"

	"halorun/internal/raster/source"
	"halorun/internal/rowbuf"
	"halorun/kernels/dtype"
)

// decoder is an open member. One goroutine uses it at a time.
type decoder struct {
	source.Source
	mask source.Source // of maskFile
	key  string
	next int // the row after the last one that was read
}

func (s *member) newDecoder() (d *decoder, err error) {
	d = &decoder{key: s.Key}
	d.Source, err = s.open(s.ending, s.level, func(*source.Header) ([]int, bool, error) { return s.bands, s.mask == innerMask, nil })
	if err != nil {
		return nil, err
	}
	size := d.Describe().Bounds().Max
	if s.mask == maskFile {
		if d.mask, err = s.open(MaskEnding, 0, firstBand); err == nil && (size != d.mask.Describe().Bounds().Max || d.mask.Describe().Type != dtype.Uint8) {
			err = fmt.Errorf("its file %s is not a mask of its size", MaskEnding)
		}
	}
	if err == nil && s.prepared && (size != s.Size || d.pixelBytes() != s.PixelBytes) {
		err = errors.New("the file was replaced while it was read")
	}
	if err != nil {
		d.close()
		return nil, err
	}
	return d, nil
}

func (d *decoder) pixelBytes() int {
	if d.mask != nil {
		return d.Describe().PixelBytes() + d.Describe().Type.Bytes()
	}
	return d.Describe().PixelBytes()
}

func (d *decoder) close() {
	d.Close()
	if d.mask != nil {
		d.mask.Close()
	}
}

// decoderFor returns a decoder that reaches row y soon. The caller must park or close it.
func (s *member) decoderFor(y int) (*decoder, error) {
	if d := s.mosaic.pool.unpark(s, y); d != nil {
		return d, nil
	}
	return s.newDecoder()
}

// decode implements Cells.Decode.
func (s *member) decode(b source.Box) (err error) {
	defer source.Recover(&err)
	d, err := s.decoderFor(b.Min.Y)
	if err != nil {
		return err
	}
	before := d.Tally()
	if err = d.read(b); err != nil {
		d.close()
		if in, ok := err.(*source.InputError); ok {
			return in.Err
		}
		return err
	}
	if !d.Chunks().Caches { // an inner VRT counts in the same pool
		after := d.Tally()
		s.mosaic.pool.Add(source.Tally{Decoded: after.Decoded - before.Decoded, Damage: after.Damage})
	}
	d.next = b.Max.Y
	s.mosaic.pool.park(d, s)
	return nil
}

func (d *decoder) read(b source.Box) error {
	if d.mask == nil {
		return d.Read(b)
	}
	size, kind := d.Describe().PixelBytes(), d.Describe().Type
	pixels, donePixels := source.BorrowBox(b.Rectangle, size)
	defer donePixels()
	mask, doneMask := source.BorrowBox(b.Rectangle, 1)
	defer doneMask()
	err := cmp.Or(d.Read(pixels), d.mask.Read(mask))
	for y, row := range b.Rows() {
		rowbuf.Spread(row, pixels.Rows()[y], size, b.PixelBytes)
		for x, v := range mask.Rows()[y] {
			kind.Set(row[x*b.PixelBytes+size:], 0, float64(min(1, v)))
		}
	}
	return err
}
