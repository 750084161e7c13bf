package tiff

import (
	"fmt"
	"io"

	"halorun/internal/codec/metadata"
)

// Page locates a page for Options.
type Page struct {
	Number int    // from 1
	At     uint64 // 0 for a slice
}

// ZStacks returns the pages that differ only along the z axis, as ImageJ, OME-XML or tifffile describe them.
// If the file has no axes, all pages are one stack.
func ZStacks(src *io.SectionReader) (stacks [][]Page, axes bool, err error) {
	count, err := Pages(src, src.Size())
	if err != nil {
		return nil, false, err
	}
	s := readStackSource(src)
	all, byPlane, planes := make([]Page, count), make(map[int]Page), 0
	for i := range all {
		plane := i
		all[i].Number = i + 1
		if len(s.pages) == count {
			plane, all[i].At = s.pages[i].number, s.pages[i].at
		}
		byPlane[plane], planes = all[i], plane+1
	}
	lists, err := metadata.ZStacks(s.description, planes, s.page(1).StoredBands)
	if err == nil {
		err = s.checkSlices()
	}
	for _, list := range lists {
		var stack []Page
		for _, plane := range list {
			if page, ok := byPlane[plane]; ok { // others are reduced copies
				stack = append(stack, page)
			}
		}
		if len(stack) > 0 {
			stacks = append(stacks, stack)
		}
	}
	if stacks == nil {
		return [][]Page{all}, false, err
	}
	return stacks, true, err
}

// CheckPlanes returns an error if the file lacks planes that it announces.
func CheckPlanes(src *io.SectionReader) error {
	s := readStackSource(src)
	if len(s.pages) == 0 {
		return nil // Parse reports the damage
	}
	return s.checkPlanes()
}

func (s stackSource) checkPlanes() error {
	if err := s.checkSlices(); err != nil {
		return err
	}
	planes := max(s.pages[len(s.pages)-1].number+1, s.first.slicesAsPages())
	return metadata.CheckPlanes(s.description, planes, s.page(1).StoredBands)
}

// checkSlices returns an error if the first directory has slices that cannot be read.
func (s stackSource) checkSlices() error {
	if s.first != nil {
		if v := s.first.volume(); v.slices > 1 && !v.readable {
			return fmt.Errorf("the file lists %d planes, but only the first can be read", v.slices)
		}
	}
	return nil
}
