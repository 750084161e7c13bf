package tiff

import (
	"errors"
	"io"
	"slices"
	"sync"

	"halorun/internal/metadata"
)

// Index says where the pages of a file are.
type Index struct {
	At          metadata.Numbers // the offsets of their directories
	Number      metadata.Numbers // of each among all directories, from 0
	Directories int
	Slices      int `json:",omitempty"` // if not 0, the slices of the only page count as pages
}

// Source reads any page of a file at a cost that does not grow with their number. It is safe for concurrent use.
type Source struct {
	Index
	file     *file
	contents func() *metadata.Contents

	// Only List sets the rest.
	cut     bool   // a link is damaged
	forms   []bool // whether each page has the size, samples and blocks of the one before
	uniform bool   // forms is true for all pages after the first
}

// Indexed returns the Source of a file that List has walked before. It reads only the header.
func Indexed(src *io.SectionReader, index Index) (*Source, error) {
	f, err := openFile(src, src.Size())
	if err != nil {
		return nil, damaged(err)
	}
	s := &Source{Index: index, file: f}
	s.contents = sync.OnceValue(func() *metadata.Contents {
		return metadata.ReadContents(f.common.description(), s.Stored(s.Pages()-1)+1, s.Bands)
	})
	return s, nil
}

// List walks the directories of a file. It finds the pages that Pages counts.
func List(src *io.SectionReader) (*Source, error) {
	s, err := Indexed(src, Index{})
	if err != nil {
		return nil, err
	}
	f, forms := s.file, newFormReader(s.file)
	err = f.walkWith(forms.near, func(at uint64, page bool) bool {
		if page {
			s.At, s.Number, s.forms = append(s.At, int(at)), append(s.Number, s.Directories), append(s.forms, forms.repeats(at))
		}
		s.Directories++
		return true
	})
	s.cut = err != nil
	if _, err = pageCount(len(s.At), err); err != nil {
		return nil, damaged(err)
	}
	if s.Directories == 0 {
		return nil, damaged(errors.New("it has no directory"))
	}
	if len(s.At) == 0 { // all directories claim to be reduced versions
		s.At, s.Number, s.forms = []int{int(f.first)}, []int{0}, []bool{false}
	}
	s.Slices, s.uniform = f.slicesAsPages(), !slices.Contains(s.forms[1:], false)
	return s, nil
}

// Pages returns the number of pages.
func (x Index) Pages() int { return max(len(x.At), x.Slices) }

// Stored returns the directory or slice of a page. Both count from 0.
func (x Index) Stored(page int) int {
	if x.Slices > 0 {
		return page
	}
	return x.Number[page]
}

// Page returns the page for the number of a directory or slice. ok is false if that is not a page.
func (x Index) Page(stored int) (page int, ok bool) {
	if x.Slices > 0 {
		return stored, stored < x.Slices
	}
	return slices.BinarySearch(x.Number, stored)
}

// stored returns the directory or slice of each of the first pages.
func (x Index) stored(pages int) []int {
	all := make([]int, pages)
	for page := range all {
		all[page] = x.Stored(page)
	}
	return all
}

// Contents returns what the description in the first directory says about all pages.
func (s *Source) Contents() *metadata.Contents { return s.contents() }

// Bands returns the number of samples of a pixel in a directory or slice, or 1 if that is not a page.
func (s *Source) Bands(stored int) int {
	if page, ok := s.Page(stored); ok {
		if d, err := s.file.directoryAt(uint64(s.At[min(page, len(s.At)-1)])); err == nil {
			return d.image().StoredBands
		}
	}
	return 1
}

// Alike reports whether the pages of a series are known to have the same size, samples and chunks.
// The Source must come from List.
func (s *Source) Alike(series metadata.Series) bool {
	switch {
	case s.Directories > len(s.At) || s.file.common.scanner() != "": // pages may differ in their levels and masks
		return false
	case s.Slices > 0:
		first, err := s.file.directoryAt(s.file.first)
		return err == nil && !first.has(tagSubIFDs) && !first.has(tagImageDepth)
	}
	if first, last := series.Plane(0), series.Plane(len(series.Places)-1); last-first < len(series.Places) {
		return !slices.Contains(s.forms[first+1:last+1], false)
	}
	return s.uniform
}

// listed is what a Source knows about the page that is being parsed.
type listed struct {
	at         uint64 // the offset of its directory
	standalone bool   // no masks or reduced copies follow it
	// bare says that only the samples matter: descriptions and the resolution are not read.
	bare     bool
	describe func(bands int) []byte
	member   bool // the caller gave describe; it overrides the page's own description
}

// Parse parses a page, from 0, without searching the chain for it. If bare is set, the Image lacks
// descriptions, the resolution and the notices about them. describe, unless nil, returns the
// description of a page that the OME-XML of another file lists.
func (s *Source) Parse(page int, o Options, bare bool, describe func(bands int) []byte) (*Image, error) {
	directory, next := min(page, len(s.At)-1), s.Directories
	if directory+1 < len(s.At) {
		next = s.Number[directory+1]
	}
	l := &listed{at: uint64(s.At[directory]), standalone: next == s.Number[directory]+1, bare: bare, describe: describe, member: describe != nil}
	if describe == nil {
		l.describe = func(bands int) []byte { return s.contents().Plane(s.Stored(page), bands) }
	}
	f := *s.file
	f.listed, o.Page = l, page+1
	p, err := f.pyramid(directory + 1)
	if err != nil {
		return nil, err
	}
	p.chooseSlice(page - directory)
	return p.parse(o)
}

// bare reports whether only the samples of the page matter.
func (f *file) bare() bool { return f.listed != nil && f.listed.bare }
