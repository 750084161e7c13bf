package tiff

import (
	"io"

	"halorun/internal/codec/metadata"
)

// Page locates a page for Options.
type Page struct {
	Number int    // from 1
	At     uint64 // 0 for a slice
}

// ZStacks returns the pages that differ only along the z axis, as ImageJ or OME-XML describe them. If the
// file has no axes, all pages are one stack.
func ZStacks(src *io.SectionReader) (stacks [][]Page, axes bool, err error) {
	count, err := Pages(src, src.Size())
	if err != nil {
		return nil, false, err
	}
	s := readStackSource(src)
	all, byPlane, planes := make([]Page, count), make(map[int]Page), 0
	for i := range all {
		plane := i
		if all[i].Number = i + 1; len(s.pages) == count {
			plane, all[i].At = s.pages[i].number, s.pages[i].at
		}
		byPlane[plane], planes = all[i], plane+1
	}
	lists, err := metadata.ZStacks(s.description, planes, s.page(1).StoredBands)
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
	return stacks, true, nil
}
