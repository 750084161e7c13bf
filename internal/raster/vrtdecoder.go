package raster

import (
	"cmp"
	"errors"
	"fmt"
	"image"
	"runtime"
	"slices"

	"halorun/internal/storage"
	"halorun/kernels/dtype"
)

// decoder is an open source. One goroutine uses it at a time.
type decoder struct {
	*Reader
	mask *Reader // of maskFile
	key  string
	next int // the row after the last one that was read
}

func (s *source) newDecoder() (d *decoder, err error) {
	d = &decoder{key: s.key}
	d.Reader, err = s.open(s.ending, s.level, func(*header, storage.File) ([]int, bool, error) { return s.bands, s.mask == innerMask, nil })
	if err != nil {
		return nil, err
	}
	size := image.Pt(d.info.Width, d.info.Height)
	if s.mask == maskFile {
		if d.mask, err = s.open(maskEnding, 0, firstBand); err == nil && (size != image.Pt(d.mask.info.Width, d.mask.info.Height) || d.mask.info.Type != dtype.Uint8) {
			err = fmt.Errorf("its file %s is not a mask of its size", maskEnding)
		}
	}
	if err == nil && s.prepared && (size != s.size || d.pixelBytes() != s.pixelBytes) {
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
		return d.info.PixelBytes() + d.info.Type.Bytes()
	}
	return d.info.PixelBytes()
}

func (d *decoder) close() {
	_ = d.Close() // nothing was written
	if d.mask != nil {
		_ = d.mask.Close()
	}
}

// decoderFor returns a decoder that reaches row y soon. The caller must park or close it.
func (s *source) decoderFor(y int) (*decoder, error) {
	if d := s.mosaic.spill.unpark(s, y); d != nil {
		return d, nil
	}
	return s.newDecoder()
}

// decode reads an area of the source.
func (s *source) decode(area image.Rectangle, dst [][]byte) (err error) {
	defer func() {
		// A library's parser may panic on a hostile file, and other readers wait for the result.
		if e := recover(); e != nil {
			err = fmt.Errorf("%v", e)
		}
	}()
	spill := s.mosaic.spill
	d, err := s.decoderFor(area.Min.Y)
	if err != nil {
		return err
	}
	before := d.Decoded()
	if err = d.read(area, dst); err != nil {
		d.close()
		if in, ok := err.(*InputError); ok {
			return in.Err
		}
		return err
	}
	if !d.keepsCells() {
		spill.decoded.Add(d.Decoded() - before)
	}
	d.next = area.Max.Y
	spill.park(d, s)
	return nil
}

func (d *decoder) read(area image.Rectangle, dst [][]byte) error {
	if d.mask == nil {
		return d.ReadPart(area.Min.X, area.Min.Y, dst)
	}
	size, whole, width := d.info.PixelBytes(), d.pixelBytes(), area.Dx()
	if !d.mask.Reading().Parts {
		width = d.info.Width
	}
	left := min(area.Min.X, d.info.Width-width)
	mask := slices.Collect(slices.Chunk(make([]byte, width*len(dst)), width))
	pixels := within(dst, image.Rectangle{Max: area.Size()}, size)
	if err := cmp.Or(d.ReadPart(area.Min.X, area.Min.Y, pixels), d.mask.ReadPart(left, area.Min.Y, mask)); err != nil {
		return err
	}
	for y, row := range dst {
		for x := area.Dx() - 1; x >= 0; x-- { // from the right, since pixels move that way
			copy(row[x*whole:], row[x*size:][:size])
			d.info.Type.Set(row[x*whole+size:], 0, float64(min(1, mask[y][area.Min.X-left+x])))
		}
	}
	return nil
}

type parked struct {
	*decoder
	memory int64 // 0 if it costs little to open the source again
}

// maxParked is the most sources that stay open between reads. It is well below the usual limits of open files.
const maxParked = 100

// park keeps a decoder for later reads, and closes others if there are too many.
func (s *spill) park(d *decoder, of *source) {
	p := parked{decoder: d}
	if of.inOrder || d.keepsCells() {
		p.memory = max(1, d.Memory())
	}
	var surplus []parked
	s.mu.Lock()
	s.damage.Store(max(s.damage.Load(), int64(d.Damage())))
	if s.closed || of.inOrder && d.next == of.size.Y {
		surplus = append(surplus, p)
	} else {
		s.parked = append(s.parked, p)
	}
	for i := s.surplus(); i >= 0; i = s.surplus() {
		surplus = append(surplus, s.parked[i])
		s.parked = slices.Delete(s.parked, i, i+1)
	}
	s.mu.Unlock()
	for _, p := range surplus {
		p.close()
	}
}

// surplus returns the index of a parked decoder that must be closed, or -1. s.mu must be held.
func (s *spill) surplus() int {
	var memory int64
	costly := 0
	for _, p := range s.parked {
		memory, costly = memory+p.memory, costly+int(min(p.memory, 1))
	}
	switch {
	case memory > s.memory/2 && costly > runtime.GOMAXPROCS(0):
		return slices.IndexFunc(s.parked, func(p parked) bool { return p.memory > 0 })
	case len(s.parked) > maxParked:
		return max(0, slices.IndexFunc(s.parked, func(p parked) bool { return p.memory == 0 }))
	}
	return -1
}

// unpark returns the decoder that reaches row y of a source soonest, or nil if that is a new one.
func (s *spill) unpark(of *source, y int) *decoder {
	s.mu.Lock()
	defer s.mu.Unlock()
	best := -1
	for i, p := range s.parked {
		if p.key == of.key && (p.next <= y || !of.inOrder) && (best < 0 || p.next > s.parked[best].next) {
			best = i
		}
	}
	if best < 0 {
		return nil
	}
	d := s.parked[best].decoder
	s.parked = slices.Delete(s.parked, best, best+1)
	return d
}
