package tiff

import "fmt"

// ZStacks returns the pages, from 0, that differ only along the z axis, as ImageJ, OME-XML or tifffile describe them.
// If the file has no axes, all pages are one stack.
func (s *Source) ZStacks() (stacks [][]int, axes bool, err error) {
	lists, err := s.contents().ZStacks()
	if err == nil {
		err = s.checkSlices()
	}
	for _, list := range lists {
		var stack []int
		for _, stored := range list {
			if page, ok := s.Page(stored); ok { // others are reduced copies
				stack = append(stack, page)
			}
		}
		if len(stack) > 0 {
			stacks = append(stacks, stack)
		}
	}
	if stacks != nil {
		return stacks, true, err
	}
	all := make([]int, s.Pages())
	for page := range all {
		all[page] = page
	}
	return [][]int{all}, false, err
}

// CheckPlanes returns an error if the file lacks planes that it announces.
func (s *Source) CheckPlanes() error {
	if err := s.checkSlices(); err != nil {
		return err
	}
	return s.contents().CheckPlanes()
}

// checkSlices returns an error if the first directory has slices that cannot be read.
func (s *Source) checkSlices() error {
	if v := s.file.common.volume(); v.slices > 1 && !v.readable {
		return fmt.Errorf("the file lists %d planes, but only the first can be read", v.slices)
	}
	return nil
}
