package tiff

import (
	"cmp"
	"errors"
	"fmt"
	"io"

	"halorun/internal/files"
	"halorun/internal/metadata"
)

// maxDirectories is the most directories that are visited.
const maxDirectories = 1 << 22

// walk visits the directories in the order in which they are linked, until visit returns false.
// page says whether a directory is a page.
//
// A page is a linked directory that is neither a reduced version of another one nor a mask (bits 0
// and 2 of NewSubfileType). Overviews and masks of GDAL and pyramids of libvips are therefore not
// pages. SubIFDs are not linked in this way.
func (f *file) walk(visit func(at uint64, page bool) bool) error {
	return f.walkWith(&window{src: f.src}, visit)
}

// walkWith is walk through a window that visit may use, too.
func (f *file) walkWith(near *window, visit func(at uint64, page bool) bool) error {
	head, size, tail := f.shape()
	// Brent's algorithm finds loops: it remembers a directory after 1, 2, 4, … steps, and stops if
	// it meets that directory again.
	mark, steps, limit := uint64(0), 0, 1
	for at, n := f.first, 0; at != 0; n++ {
		if at == mark || n == maxDirectories {
			return errLoop
		}
		steps++
		if steps == limit {
			mark, steps, limit = at, 0, 2*limit
		}
		count, err := f.entryCount(near, at)
		if err != nil {
			return err
		}
		page, err := f.isPage(near, int64(at)+head, count)
		if err != nil {
			return err
		}
		if !visit(at, page) {
			return nil
		}
		next, err := near.bytes(int64(at)+head+count*size, int(tail))
		if err != nil {
			if files.IsEOF(err) {
				return nil // some programs omit the last offset
			}
			return err
		}
		at = f.offset(next)
	}
	return nil
}

// isPage looks for NewSubfileType in the first entries. Entries are sorted, and few tags have lower
// numbers.
func (f *file) isPage(near *window, at, count int64) (bool, error) {
	_, size, _ := f.shape()
	for i := range min(count, 8) {
		b, err := near.bytes(at+i*size, int(size))
		if err != nil {
			return false, err
		}
		tag := f.order.Uint16(b)
		if tag > tagNewSubfileType {
			break
		}
		if kind := f.order.Uint16(b[2:]); tag == tagNewSubfileType && isWhole(kind) && sizeOfType(kind) <= 4 {
			v := whole(f.order, b[4+(size-4)/2:], sizeOfType(kind))
			return v&(subfileReduced|subfileMask) == 0, nil
		}
	}
	return true, nil
}

// pageCount counts pages, and forgives a damaged link after the last one, as libtiff does.
func pageCount(pages int, err error) (int, error) {
	if pages == 1 || pages > 0 && !errors.Is(err, errLoop) {
		return pages, nil
	}
	return pages, err
}

// hasBrokenLink reports whether a page links to a directory that cannot be read.
func (f *file) hasBrokenLink(page uint64) bool {
	near := &window{src: f.src}
	head, size, tail := f.shape()
	count, err := f.entryCount(near, page)
	if err != nil {
		return false
	}
	b, err := near.bytes(int64(page)+head+count*size, int(tail))
	if err != nil || f.offset(b) == 0 { // some programs omit the last offset
		return false
	}
	_, err = f.entryCount(near, f.offset(b))
	return err != nil
}

// page returns the offset of the directory of a page, from 1. With number 0, the file must have
// only one page.
func (f *file) page(number int) (at uint64, err error) {
	const enough = 1000 // pages to count for an error message
	if f.listed != nil {
		return f.listed.at, nil
	}
	first, pages, all := uint64(0), 0, 0
	err = f.walk(func(here uint64, page bool) bool {
		all++
		if all == 1 {
			first = here
		}
		if page {
			pages++
			if pages == max(number, 1) {
				at = here
			}
		}
		return pages < cmp.Or(number, enough)
	})
	pages, err = pageCount(pages, err)
	switch {
	case number > 0 && at != 0: // errors after the page do not matter
	case err != nil:
		return 0, err
	case all == 0:
		return 0, errors.New("it has no directory")
	case pages == 0 && number <= 1:
		return first, nil // all directories claim to be reduced versions
	case number == 0 && pages >= enough:
		return 0, &metadata.PagesError{Pages: 0}
	case number == 0 && pages > 1:
		return 0, &metadata.PagesError{Pages: pages}
	case number > pages:
		return 0, &missingPageError{number, pages}
	}
	return at, nil
}

// missingPageError says that the chosen page does not exist.
type missingPageError struct{ page, pages int }

func (e *missingPageError) Error() string {
	return fmt.Sprintf("page %d does not exist; the file has %d", e.page, e.pages)
}

// Pages returns the number of pages of a file. Directories for reduced versions (NewSubfileType 1)
// and masks (4) are not counted. If a file has no other directories, the first one counts as a
// page. So does each slice of a stack with one directory.
func Pages(src io.ReaderAt, size int64) (int, error) {
	f, err := openFile(src, size)
	if err != nil {
		return 0, damaged(err)
	}
	pages := 0
	err = f.walk(func(_ uint64, page bool) bool {
		if page {
			pages++
		}
		return true
	})
	if pages, err = pageCount(pages, err); err != nil {
		return 0, damaged(err)
	}
	if pages == 0 && f.first != 0 {
		pages = 1
	}
	return max(pages, f.slicesAsPages()), nil
}
