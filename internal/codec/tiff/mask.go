package tiff

import (
	"fmt"
	"slices"

	"halorun/internal/samples"
)

// masksAmong returns the masks among the directories that follow a page or lie below it.
func masksAmong(page *directory, others []*directory) []*directory {
	return slices.DeleteFunc(others, func(d *directory) bool {
		return d.at == page.at || d.peek(tagNewSubfileType, 0)&subfileMask == 0
	})
}

// maskOf returns the directory that says which pixels of a level are valid, or nil.
func (p *pyramid) maskOf(l level) *directory {
	for _, d := range p.masks {
		if d.pixels() == l.stored && d.peek(tagSamples, 1) == 1 && d.peek(tagBits, 1) <= 8 {
			return d
		}
	}
	return nil
}

// openMask returns the mask as an image with a byte for each pixel.
func (m *Image) openMask() (*Image, error) {
	l := m.level
	l.directory = m.pyramid.maskOf(l)
	mask, err := m.pyramid.open(l, Options{Whole: m.options.Whole, Expect: m.options.Expect})
	if err != nil {
		return nil, fmt.Errorf("mask: %w", err)
	}
	step, err := samples.New(mask.Stored, samples.Options{Bands: []int{1}, Depth: samples.Eight})
	if err != nil {
		return nil, fmt.Errorf("mask: %w", err)
	}
	return mask, mask.Deliver(step)
}

// readMask returns the mask of an area. The rows are valid until s is used for the next one.
func (m *Image) readMask(x, y, width, height int, s *unpackScratch) ([][]byte, error) {
	if m.mask == nil {
		return nil, nil
	}
	s.mask = sized(s.mask, width*height)
	rows := slices.Collect(slices.Chunk(s.mask, width))
	return rows, m.mask.ReadArea(x, y, rows)
}
