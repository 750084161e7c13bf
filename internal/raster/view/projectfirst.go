package view

import (
	"image"

	"halorun/internal/raster/source"
	"halorun/kernels/dtype"
)

// first takes the first valid sample. It reads only as many pages as that needs.
func (r *reduction[T]) first() error {
	result, bands := dtype.View[T](r.result), r.out.Channels
	lacking := true
	for page := 0; page < r.count && lacking; page++ {
		read, err := r.page(page)
		if err != nil {
			return err
		}
		samples := dtype.View[T](read)[:len(result)]
		if page == 0 {
			copy(result, samples)
		}
		lacking = false
		for end := bands; r.out.Alpha && end <= len(result); end += bands {
			if result[end-1] == 0 {
				copy(result[end-bands:end], samples[end-bands:])
				lacking = lacking || result[end-1] == 0
			}
		}
		if !r.skips {
			continue
		}
		nodata := r.nodata
		for i, v := range result {
			if v != nodata && v == v || r.isAlpha(i) {
				continue
			}
			if !r.out.Alpha || samples[i-i%bands+bands-1] != 0 {
				v = samples[i]
			}
			result[i], lacking = v, lacking || v == nodata || v != v
		}
	}
	if lacking {
		r.unifyMissing()
	}
	return nil
}

// unifyMissing keeps the bytes of missing samples from depending on the pages that were read.
func (r *reduction[T]) unifyMissing() {
	result, bands := dtype.View[T](r.result), r.out.Channels
	blank := dtype.View[T](missingPixel(&r.out))
	for first := 0; r.out.Alpha && first < len(result); first += bands {
		if result[first+bands-1] == 0 {
			copy(result[first:], blank)
		}
	}
	for i := 0; r.kind.IsFloat() && i < len(result); i++ {
		if v := result[i]; v != v {
			result[i] = r.nodata
		}
	}
}

// goesByAreas reports whether only the area of a page says which of its pixels are valid.
func (p *projection) goesByAreas() bool {
	_, marks := p.in.Nodata.In(p.in.Type)
	return p.areas != nil && !marks && !p.in.Alpha && !p.in.Type.IsFloat()
}

// firstByAreas takes each pixel from the first page whose area has it. Other pixels are 0.
func (p *projection) firstByAreas(piece source.Box, read pageReader) error {
	lacking := []image.Rectangle{piece.Rectangle}
	for _, page := range p.pagesAt(piece.Rectangle) {
		area := p.areas[p.stacks[0][page]]
		for _, part := range lacking {
			if part = part.Intersect(area); part.Empty() {
				continue
			}
			samples, err := read(page)
			if err != nil {
				return err
			}
			from := source.BoxIn(samples, piece.Rectangle, piece.PixelBytes).Part(part).Rows()
			for y, row := range piece.Part(part).Rows() {
				copy(row, from[y])
			}
		}
		lacking = source.Without(lacking, area)
	}
	for _, part := range lacking {
		piece.Part(part).Fill(missingPixel(p.in))
	}
	return nil
}
