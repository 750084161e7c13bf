package raster

import (
	"cmp"
	"image"

	"halorun/internal/raster/chunkrows"
	"halorun/internal/storage"
)

// prefetcher adds to v the bytes that reading an area needs.
type prefetcher = func(area image.Rectangle, v *storage.Prefetch)

// Prefetch adds to v the bytes that ReadPart needs for an area. It adds nothing unless the Reader is Direct.
func (r *Reader) Prefetch(area image.Rectangle, v *storage.Prefetch) {
	if prefetch := r.prefetcher(); prefetch != nil && r.Direct() {
		prefetch(area, v)
	}
}

// prefetcher returns nil if a prefetch has no effect, or if the format does not know the places of areas.
func (r *Reader) prefetcher() prefetcher {
	switch p := r.access.place; {
	case r.access.chunks != nil:
		return r.access.chunks.prefetch
	case p != nil && storage.TakesPrefetch(r.file.Object):
		return func(area image.Rectangle, v *storage.Prefetch) {
			part := p.columns(area.Min.X, area.Dx(), r.info.Width)
			for y := area.Min.Y; y < area.Max.Y; y++ {
				v.Add(r.file.Object, part.offset(y), int64(part.rowBytes))
			}
		}
	}
	return r.access.prefetch
}

// prefetchMirrored returns a prefetcher for the upright picture of orientation 1 to 4, or nil.
func (r *Reader) prefetchMirrored(orientation int) prefetcher {
	stored := r.prefetcher()
	if stored == nil {
		return nil
	}
	return func(a image.Rectangle, v *storage.Prefetch) {
		if mirrors(orientation) {
			a.Min.X, a.Max.X = r.info.Width-a.Max.X, r.info.Width-a.Min.X
		}
		if orientation > 2 {
			a.Min.Y, a.Max.Y = r.info.Height-a.Max.Y, r.info.Height-a.Min.Y
		}
		stored(a, v)
	}
}

// prefetchStream says that the whole picture will be read from top to bottom.
func (r *Reader) prefetchStream() {
	var v storage.Prefetch
	if prefetch := r.prefetcher(); prefetch != nil {
		prefetch(image.Rect(0, 0, r.info.Width, r.info.Height), &v)
	} else if storage.TakesPrefetch(r.file.Object) {
		v.Add(r.file.Object, 0, r.size)
	}
	v.Stream()
}

const (
	// thinChunk is the height below which a request for each chunk row would make too many requests.
	thinChunk = 200
	// storedChunkRow is the size of the chunk rows in which uncompressed rows of a remote file are read.
	storedChunkRow = 1 << 20
)

// gap returns the Prefetch.Gap for reading a number of columns.
func (r *Reader) gap(columns int) int64 {
	if b := r.access.chunks; columns == r.info.Width || b != nil && b.Height >= thinChunk {
		return 0
	}
	return storage.Gap(r.file.Object)
}

// remoteGrid returns the chunks in which a remote file should be read. Its rows count as chunks, so that ranks and
// lanes share their halos instead of requesting them again.
func (r *Reader) remoteGrid() chunkrows.Grid {
	if b := r.access.chunks; b != nil && b.Any() {
		return b.Grid
	}
	if !r.Direct() || Named(r.info.Format).Links() {
		return chunkrows.Grid{}
	}
	rowBytes := r.info.Width * max(r.info.PixelBytes(), r.stored.Bands*r.info.Depth/8)
	return chunkrows.Grid{Width: r.info.Width, Height: max(1, storedChunkRow/rowBytes)}
}

// unlessFailed returns the error of a failed read of a file if there was one, and otherwise err. Parsers and
// decoders take a failed read for damage, which they may forgive.
func unlessFailed(f storage.File, err error) error { return cmp.Or(storage.Failure(f.Object), err) }
