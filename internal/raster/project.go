package raster

import (
	"slices"

	"halorun/internal/codec/metadata"
	"halorun/internal/codec/tiff"
	"halorun/internal/option"
	"halorun/internal/storage"
)

// zStacks returns the stored pages of each page that Options.Project leaves.
func (f file) zStacks() (stacks [][]tiff.Page, axes bool, err error) {
	if f.Reads.pages == nil {
		return nil, false, option.Errorf("project", " works only with the pages of a TIFF or Zarr, not with %s", f.Title)
	}
	if f.Reads.planes != nil {
		planes, err := f.Reads.planes(f.src)
		pages := make([]tiff.Page, len(planes.Places))
		for i := range pages {
			pages[i].Number = i + 1
		}
		return slices.Collect(slices.Chunk(pages, max(1, planes.Z.Size))), !planes.Guessed, err
	}
	if stacks, axes, err = tiff.ZStacks(f.src); err != nil {
		err = option.Errorf("project", ": %v", err)
	}
	return stacks, axes, err
}

// FirstPages returns the first stored page, from 1, of each page that Options.Project leaves.
func FirstPages(in storage.File) (pages []int, err error) {
	f, err := recognise(in, Options{Bands: []int{1}}) // as in Pages
	if err != nil {
		return nil, err
	}
	stacks, _, err := f.zStacks()
	for _, stack := range stacks {
		pages = append(pages, stack[0].Number)
	}
	return pages, unlessFailed(in, err)
}

// Planes returns where the stored pages of a file lie.
func Planes(in storage.File, o Options) (metadata.Planes, error) { return LeadingPlanes(in, o, 0) }

// LeadingPlanes is Planes for as many pages as MainPages gives, or with 0 for all.
func LeadingPlanes(in storage.File, o Options, pages int) (_ metadata.Planes, err error) {
	defer func() { err = unlessFailed(in, err) }()
	switch f, err := recognise(in, Options{Bands: []int{1}, Geometry: o.Geometry}); { // as in Pages
	case err != nil:
		return metadata.Planes{}, err
	case f.Reads.planes != nil:
		return f.Reads.planes(f.src)
	case f.Reads.pages != nil:
		return tiff.Planes(f.src, pages)
	}
	return metadata.Planes{Places: make([]metadata.Place, 1)}, nil
}

// CheckPlanes returns an error if the description of a TIFF lists planes that cannot be read from it.
// With whole, it also refuses planes in other files, and a damaged link between pages.
func CheckPlanes(in storage.File, whole bool) (err error) {
	defer func() { err = unlessFailed(in, err) }()
	f, err := recognise(in, Options{Bands: []int{1}}) // as in Pages
	if err != nil || f.Reads.pages == nil || f.Reads.planes != nil {
		return nil // raw pictures are not recognised, and Open reports all else
	}
	if whole {
		return tiff.CheckWhole(f.src)
	}
	return tiff.CheckPlanes(f.src)
}

// MainPages is like Pages, without the labels and other small pictures of a slide. The notice about those may be
// "". It returns an error only if the picture lacks planes or a read fails; Open reports all else.
func MainPages(in storage.File) (pages int, notice string, err error) {
	defer func() { err = unlessFailed(in, err) }()
	f, err := recognise(in, Options{Bands: []int{1}}) // as in Pages
	if err == nil && f.Reads.pages != nil && f.Reads.planes == nil {
		return tiff.MainPages(f.src)
	}
	pages, _ = Pages(in)
	return pages, "", nil
}
