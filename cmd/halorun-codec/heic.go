package main

import (
	"bytes"
	"io"

	"halorun/internal/codec/heif"
)

// decodeHEIC lets libheif decode an image, which is then already cropped and turned.
func decodeHEIC(m *heif.Image, from *io.SectionReader, w wanted) (*decodedImage, error) {
	wrapper, err := m.Wrapper(w.alpha)
	if err != nil {
		return nil, err
	}
	mod, err := start(heicModule, m.ModuleMemory())
	if err != nil {
		return nil, err
	}
	size := int64(len(wrapper)) + from.Size()
	file, _, err := mod.load(io.MultiReader(bytes.NewReader(wrapper), from), size)
	if err != nil {
		return nil, err
	}
	facts, err := mod.alloc(20) // width, height, colour space, chroma, whether multiplied by alpha
	if err != nil {
		return nil, err
	}
	call := func(onlyFacts, to uint64) ([]int, error) {
		return mod.decode(facts, 2, file, uint64(size), onlyFacts, facts, facts+4, facts+8, facts+12, facts+16, to)
	}
	got, err := call(1, 0)
	if err != nil {
		return nil, err
	}
	width, height := got[0], got[1]
	stride := (4*max(64, width) + 15) &^ 15 // of RGBA in libheif 1.18
	n := int64(stride) * int64(height)
	to, err := mod.alloc(n)
	if err != nil {
		return nil, err
	}
	if _, err := call(0, to); err != nil {
		return nil, err
	}
	b, err := mod.view(to, n)
	if err != nil {
		return nil, err
	}
	return ofRGBA(b, width, height, stride, 1, w.bytes), nil
}
