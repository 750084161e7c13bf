package tiff

import (
	"errors"
	"fmt"
	"io"
	"slices"

	"halorun/internal/metadata"
	"halorun/internal/notice"
)

// MainPages returns how many pages at the start are planes of the file's image: all, except in a slide. The
// notices are about the other pages. It returns an error if the image lacks planes.
func (s *Source) MainPages() (pages int, notices notice.List, err error) {
	if pages, err = s.slidePlanes(); err != nil {
		return 0, nil, err
	} else if pages == 0 {
		return s.Pages(), nil, s.CheckWhole()
	}
	if s.file.common.scanner() == "" {
		notices.Add(slideNotice(&metadata.PagesError{Pages: s.Pages()}))
	}
	return pages, notices, s.contents().CheckOneFile()
}

// CheckWhole returns an error unless all planes can be read from this file: it refuses planes that
// are announced but missing, planes in other files, and a damaged link between pages.
func (s *Source) CheckWhole() error {
	if err := s.contents().CheckOneFile(); err != nil {
		return err
	}
	// Bio-Formats counts the bands of a page as ImageJ's planes.
	if bands := s.Bands(s.Stored(0)); bands == 1 || s.file.common.volume().slices != int64(bands) {
		if err := s.CheckPlanes(); err != nil {
			return err
		}
	}
	if s.cut {
		return fmt.Errorf("the file is cut off or damaged after page %d, so later pages may be missing", len(s.At))
	}
	return nil
}

func slideNotice(e *metadata.PagesError) notice.Notice {
	return notice.Of("%s; the smaller ones were taken for parts of a slide", e.Count()).Use("page=N", "{} reads them")
}

// slidePlanes returns how many pages at the start are the channels or focal planes of a slide. It returns 0 unless
// other pages follow, and all of them are levels, labels and the like.
func (s *Source) slidePlanes() (int, error) {
	if len(s.At) < 2 {
		return 0, nil
	}
	first, err := s.file.directoryAt(s.file.first)
	if err != nil {
		return 0, nil // Parse reports the damage
	}
	scanner := s.file.common.scanner()
	if scanner == "" {
		if planes := s.omeSlidePlanes(first); planes > 0 || !first.tiled() {
			return planes, nil
		}
	}
	all := first.directories(first.linked(first.at, false))
	if len(all) == 0 || scanner != qptiff && slideImage(scanner, all) == nil {
		return 0, nil
	}
	all = slices.DeleteFunc(all, func(d *directory) bool { return !d.page() })
	isPlane := func(d *directory) bool { return d.pixels() == first.pixels() && !d.associated() }
	planes := slices.IndexFunc(all, func(d *directory) bool { return !isPlane(d) })
	switch {
	case planes < 0:
		return 0, nil
	case slices.ContainsFunc(all[planes:], isPlane):
		return 0, errors.New("the slide has smaller images between its planes")
	}
	return min(max(planes, 1), s.Pages()), nil
}

// omeSlidePlanes returns how many pages at the start are the channels or focal planes of a slide,
// in a file whose OME-XML has several images.
func (s *Source) omeSlidePlanes(first *directory) int {
	planes, labelled := s.contents().FirstImage(s.Number)
	if planes == 0 || planes == len(s.At) {
		return 0
	}
	full := first.pixels()
	for _, at := range s.At[planes:] {
		d, err := first.directoryAt(uint64(at))
		if err != nil || d.pixels() == full { // a "label" of the full size is a segmentation
			return 0
		}
		// If the other images are not named as labels, they must look like them: smaller images in
		// strips, after a tiled image with levels.
		isSlide := first.tiled() && first.has(tagSubIFDs)
		isThumbnail := !d.tiled() && d.pixels()[0] < full[0] && d.pixels()[1] < full[1]
		if !labelled && !(isSlide && isThumbnail) {
			return 0
		}
	}
	return planes
}

// hasOnePlane reports whether the file is a slide whose first page is its only plane.
func (f *file) hasOnePlane() bool {
	s, err := List(io.NewSectionReader(f.src, 0, f.size))
	if err != nil {
		return false
	}
	planes, _ := s.slidePlanes()
	return planes == 1
}
