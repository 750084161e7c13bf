package server

import (
	"cmp"
	"context"

	"halorun/internal/raster"
	"halorun/internal/storage/local"
)

// firstPage returns the order for the first page of the result of the file at path. pages is 0 unless the
// result is a stack. It does not look at the other pages, which may be many or wrong.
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
	if read.Planes == "" && (read.Page > 0 || !raster.HasChannelBands(f, read)) {
		return first, 0, nil
	}
	if read.Page > 0 { // as in raster.Open: the client has counted the pages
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
	if all.Banded && len(read.Bands) > 0 { // so that they still count channels
		first.KeepAll = "true"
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
