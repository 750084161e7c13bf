package raster

import (
	"cmp"
	"image"

	"halorun/internal/raster/bands"
	"halorun/internal/storage"
)

// adviser adds the bytes that reading an area needs to an advice.
type adviser = func(area image.Rectangle, v *storage.Advice)

// Advise adds the bytes that ReadPart needs for an area to an advice. It adds nothing unless the Reader is Direct.
func (r *Reader) Advise(area image.Rectangle, v *storage.Advice) {
	if advise := r.adviser(); advise != nil && r.Direct() {
		advise(area, v)
	}
}

// adviser returns nil if advice has no effect, or if the format does not know the places of areas.
func (r *Reader) adviser() adviser {
	switch p := r.access.place; {
	case r.access.blocks != nil:
		return r.access.blocks.advise
	case p != nil && storage.TakesAdvice(r.file.Object):
		return func(area image.Rectangle, v *storage.Advice) {
			part := p.columns(area.Min.X, area.Dx(), r.info.Width)
			for y := area.Min.Y; y < area.Max.Y; y++ {
				v.Add(r.file.Object, part.offset(y), int64(part.rowBytes))
			}
		}
	}
	return r.access.advise
}

// adviseMirrored returns an adviser for the upright picture of orientation 1 to 4, or nil.
func (r *Reader) adviseMirrored(orientation int) adviser {
	stored := r.adviser()
	if stored == nil {
		return nil
	}
	return func(a image.Rectangle, v *storage.Advice) {
		if mirrors(orientation) {
			a.Min.X, a.Max.X = r.info.Width-a.Max.X, r.info.Width-a.Min.X
		}
		if orientation > 2 {
			a.Min.Y, a.Max.Y = r.info.Height-a.Max.Y, r.info.Height-a.Min.Y
		}
		stored(a, v)
	}
}

// adviseStream says that the whole picture will be read from top to bottom.
func (r *Reader) adviseStream() {
	var v storage.Advice
	if advise := r.adviser(); advise != nil {
		advise(image.Rect(0, 0, r.info.Width, r.info.Height), &v)
	} else if storage.TakesAdvice(r.file.Object) {
		v.Add(r.file.Object, 0, r.size)
	}
	v.Stream()
}

const (
	// thinBlock is the height below which a request for each row of blocks would make too many requests.
	thinBlock = 200
	// thinGap is the most bytes between two such rows that are fetched to save a request.
	thinGap = 1 << 20
	// storedBand is the size of the bands in which uncompressed rows of a distant file are read.
	storedBand = 1 << 20
)

// gap returns the Advice.Gap for reading a number of columns.
func (r *Reader) gap(columns int) int64 {
	if b := r.access.blocks; columns == r.info.Width || !storage.IsDistant(r.file.Object) || b != nil && b.Height >= thinBlock {
		return 0
	}
	return thinGap
}

// grid returns the blocks in which the picture should be read. Rows of a distant file count as blocks, so that
// ranks and lanes share their halos instead of requesting them again.
func (r *Reader) grid() bands.Grid {
	if b := r.access.blocks; b != nil && b.Any() {
		return b.Grid
	}
	if !storage.IsDistant(r.file.Object) || !r.Direct() || Named(r.info.Format).Links() {
		return bands.Grid{}
	}
	rowBytes := r.info.Width * max(r.info.PixelBytes(), r.stored.Bands*r.info.Depth/8)
	return bands.Grid{Width: r.info.Width, Height: max(1, storedBand/rowBytes)}
}

// unlessFailed returns the error of a failed read of a file if there was one, and otherwise err. Parsers and
// decoders take a failed read for damage, which they may forgive.
func unlessFailed(f storage.File, err error) error { return cmp.Or(storage.Failure(f.Object), err) }
