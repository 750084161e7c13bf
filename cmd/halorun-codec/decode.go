package main

import (
	"errors"
	"fmt"
	"io"
	"os"

	"halorun/internal/codec/heif"
)

// wanted says what to decode.
type wanted struct {
	alpha bool // instead of the colours
	bytes int  // of a sample
}

// decode decodes a HEIC or AVIF, and writes its rows with samples of so many bytes.
func decode(from, to *os.File, withAlpha bool, bytes int) error {
	st, err := from.Stat()
	if err != nil {
		return err
	}
	m, err := heif.Parse(from, st.Size())
	if err != nil {
		return err
	}
	if err := limitTime(m.Seconds()); err != nil {
		return err
	}
	colours, err := decodeItem(from, st.Size(), m, wanted{false, bytes})
	if err != nil {
		return err
	}
	defer colours.memory.Free()
	var opacity *decodedImage
	if withAlpha {
		if opacity, err = decodeItem(from, st.Size(), m, wanted{true, bytes}); err != nil {
			return fmt.Errorf("alpha: %w", err)
		}
		defer opacity.memory.Free()
	}
	return write(to, m, colours, opacity, bytes)
}

// decodeItem decodes the colours or the alpha of an image.
func decodeItem(from *os.File, size int64, m *heif.Image, w wanted) (*decodedImage, error) {
	decoder := decodeHEIC
	if m.Codec == "avif" {
		decoder = decodeAVIF
	} else if p := decodeTiles(m, w); p != nil {
		return p, nil
	} else if w.bytes == 2 && !w.alpha {
		return nil, errShallow
	}
	p, err := decoder(m, io.NewSectionReader(from, 0, size), w)
	if err == nil && (p.width != m.Width || p.height != m.Height) {
		err = fmt.Errorf("it has %d×%d pixels, but says %d×%d", p.width, p.height, m.Width, m.Height)
	}
	return p, err
}

var (
	errDamaged    = errors.New("its pixels cannot be decoded; the file may be damaged or truncated")
	errShallow    = errors.New("it is damaged, or of a kind whose bits cannot all be decoded; read it with a depth of 8, or make a PNG with 'vips copy'")
	errDraftLevel = errors.New("its AV1 is invalid, as libaom 3.6.0 writes it above 35 megapixels; " +
		"encode it with a newer libaom, or make a PNG of it with 'avifdec -c aom' and libaom 3.6.0")
)

// decodeAVIF returns an image before it is turned.
func decodeAVIF(m *heif.Image, from *io.SectionReader, w wanted) (*decodedImage, error) {
	mod, err := start(avifModule, m.ModuleMemory())
	if err != nil {
		return nil, err
	}
	size := from.Size()
	file, b, err := mod.load(from, size)
	if err != nil {
		return nil, err
	}
	m.Prepare(b, w.alpha)
	facts, err := mod.alloc(24) // width, height, depth, number of images; the time of the first
	if err != nil {
		return nil, err
	}
	call := func(onlyFacts, to uint64) ([]int, error) {
		return mod.decode(facts, 3, file, uint64(size), onlyFacts, 0, facts, facts+4, facts+8, facts+12, facts+16, to)
	}
	got, err := call(1, 0)
	if err != nil {
		return nil, err
	}
	width, height, bytes := got[0], got[1], 1
	if got[2] > 8 {
		bytes = 2
	}
	n := int64(width) * int64(height) * 4 * int64(bytes)
	to, err := mod.alloc(n)
	if err != nil {
		return nil, err
	}
	// The module reports success even if it has decoded no frame. It then leaves the memory as it is.
	pixels, err := mod.view(to, n)
	if err != nil {
		return nil, err
	}
	const untouched = "\x9b\x02\xe7\x51 no pixels yet \xd4\x0c\x7f\xa8"
	marked := copy(pixels, untouched)
	if _, err = call(0, to); err == nil {
		pixels, err = mod.view(to, n)
	}
	if err == nil && string(pixels[:marked]) == untouched[:marked] {
		err = errDamaged
	}
	if (errors.Is(err, errDamaged) || errors.Is(err, errDecoder)) && m.HasDraftLevel() {
		err = errDraftLevel
	}
	if err != nil {
		return nil, err
	}
	c := m.Crop
	if c.X+c.Width > width || c.Y+c.Height > height {
		return nil, errDamaged
	}
	return ofRGBA(pixels[4*bytes*(c.Y*width+c.X):], c.Width, c.Height, 4*bytes*width, bytes, w.bytes), nil
}
