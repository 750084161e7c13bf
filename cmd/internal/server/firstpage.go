package server

import (
	"cmp"
	"context"

	"halorun/internal/raster"
	"halorun/internal/storage/local"
)

// firstPage narrows the order to the first page of its result, for previews and thumbnails of the
// file at path. pages is the number of pages in the whole result, or 0 unless the result is a
// stack. firstPage does not inspect the other pages, which may be many or damaged.
//
// A file is Banded if it stores each channel as a page, and these pages are read as the bands of
// one plane.
func (o *order) firstPage(ctx context.Context, path, name string) (first order, pages int, err error) {
	first = order{Recipe: o.Recipe}
	f, err := local.Open(ctx, path)
	if err != nil {
		return first, 0, nil // inspect reports the error
	}
	defer f.Close()
	r := o.recipe()
	if _, r.Format, err = o.formats(f); err != nil {
		return first, 0, err
	}
	read := r.Reading().Unmeasured()
	if known, err := raster.Identify(f, read); err == nil {
		read = known.WithFrames(read)
	}
	if read.Planes == "" && (read.Page > 0 || !raster.HasChannelBands(f, read)) {
		return first, 0, nil
	}
	if read.Page > 0 { // the client's page number counts all planes
		read.Planes = raster.AllPlanes
	}
	all, err := raster.Arrange(f, read)
	page, last := 0, 0
	if err == nil {
		page, last, err = read.PagesOf(all.Count)
	}
	if err != nil {
		return first, 0, o.refusal(&raster.InputError{Name: name, Err: err}, path, name)
	}
	first.Read.LastPage = 0
	if read.Planes == "" && page < last {
		return first, 0, nil // inspect refuses it
	}
	if all.Banded { // one plane of channels may be written as a stack, unless it is chosen
		first.Read.Page = page
	}
	if page == last && (!o.AllPages || read.Project != "") {
		return first, 0, nil
	}
	if first.Read.Scale == nil {
		first.Read.Depth = cmp.Or(first.Read.Depth, raster.DepthKeep)
	}
	first.Read.Page = page
	return first, last - page + 1, nil
}
