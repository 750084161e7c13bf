package tiff

import (
	"errors"
	"fmt"
	"io"
	"slices"

	"halorun/internal/codec/metadata"
)

// MainPages returns how many pages at the start are planes of the file's picture: all, except in a slide. The
// notice about the other pages may be "". It returns an error if the picture lacks planes.
func MainPages(src *io.SectionReader) (pages int, notice string, err error) {
	count, err := Pages(src, src.Size())
	s := readStackSource(src)
	if err != nil || len(s.pages) == 0 {
		return 1, "", nil // Parse reports the damage
	}
	if pages, err = s.slidePlanes(); err != nil {
		return 0, "", err
	} else if pages == 0 {
		return count, "", s.checkWhole()
	}
	if s.first.scanner() == "" {
		notice = slideNotice(&PagesError{Pages: count})
	}
	return pages, notice, metadata.CheckOneFile(s.description)
}

// CheckWhole is like CheckPlanes. It also refuses planes in other files, and a damaged link between pages.
func CheckWhole(src *io.SectionReader) error {
	if s := readStackSource(src); len(s.pages) > 0 {
		return s.checkWhole()
	}
	return nil // Parse reports the damage
}

func (s stackSource) checkWhole() error {
	if err := metadata.CheckOneFile(s.description); err != nil {
		return err
	}
	// Bio-Formats counts the bands of a page as ImageJ's planes.
	if bands := s.page(1).StoredBands; bands == 1 || s.first.declaredSlices() != int64(bands) {
		if err := s.checkPlanes(); err != nil {
			return err
		}
	}
	if s.first.walk(func(uint64, bool) bool { return true }) != nil {
		return fmt.Errorf("the file is cut off or damaged after page %d, so later pages may be missing", len(s.pages))
	}
	return nil
}

func slideNotice(e *PagesError) string {
	return e.Count() + "; the smaller ones were taken for parts of a slide; option page=N reads them"
}

// slidePlanes returns how many pages at the start are the channels or focal planes of a slide. It returns 0 unless
// other pages follow, and all of them are levels, labels and the like.
func (s stackSource) slidePlanes() (int, error) {
	if len(s.pages) < 2 {
		return 0, nil
	}
	first, scanner := s.first, s.first.scanner()
	if scanner == "" {
		if planes := s.omeSlidePlanes(); planes > 0 || !first.tiled() {
			return planes, nil
		}
	}
	all := first.directories(first.linked(first.at, false))
	if len(all) == 0 || scanner != qptiff && slidePicture(scanner, all) == nil {
		return 0, nil
	}
	all = slices.DeleteFunc(all, func(d *directory) bool { return !d.page() })
	isPlane := func(d *directory) bool { return d.pixels() == first.pixels() && !d.associated() }
	planes := slices.IndexFunc(all, func(d *directory) bool { return !isPlane(d) })
	switch {
	case planes < 0:
		return 0, nil
	case slices.ContainsFunc(all[planes:], isPlane):
		return 0, errors.New("the slide has smaller pictures between its planes")
	}
	return max(planes, 1), nil
}

// omeSlidePlanes is slidePlanes for a file whose OME-XML has several images.
func (s stackSource) omeSlidePlanes() int {
	stored := make([]int, len(s.pages))
	for i, p := range s.pages {
		stored[i] = p.number
	}
	planes, labelled := metadata.FirstImage(s.description, stored, s.page(1).StoredBands)
	if planes == 0 || planes == len(s.pages) {
		return 0
	}
	full := s.first.pixels()
	for _, p := range s.pages[planes:] {
		d, err := s.first.directoryAt(p.at)
		if err != nil || d.pixels() == full { // a "label" of the full size is a segmentation
			return 0
		}
		// Without names, the rule is that of isPyramid.
		if !labelled && (!s.first.tiled() || !s.first.has(tagSubIFDs) || d.tiled() || d.pixels()[0] >= full[0] || d.pixels()[1] >= full[1]) {
			return 0
		}
	}
	return planes
}

// hasOnePlane reports whether the file is a slide whose first page is its only plane.
func (f *file) hasOnePlane() bool {
	planes, _ := readStackSource(io.NewSectionReader(f.src, 0, f.size)).slidePlanes()
	return planes == 1
}
