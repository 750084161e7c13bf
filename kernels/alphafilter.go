package kernels

import "slices"

// alphaFilter computes the second layer of a filter in tiles, and mixes it with the first. So weighed rows stay in the
// cache, and tiles that are all opaque or all transparent cost nothing.
type alphaFilter struct {
	*alphaApplier
	filter *floatFilterApplier
	// positive says that no weight is negative. Otherwise the marks of transparent pixels may cancel each other out.
	positive         bool
	hidden           []byte   // a row of transparent alpha
	rows, tile, area [][]byte // the input with its border; that of a tile; and the latter weighed
}

func newAlphaFilter(a *alphaApplier, f floatFilter) *alphaFilter {
	t := f.terms[0]
	return &alphaFilter{
		alphaApplier: a, filter: f.Bind(a.averages.In).(*floatFilterApplier), hidden: aligned(len(a.alpha)),
		positive: len(f.terms) == 1 && slices.Min(t.column) >= 0 && slices.Min(t.row) >= 0,
	}
}

// mirroredRows returns the rows need of a picture, in the memory of to. src begins with row first.
func mirroredRows(to, src [][]byte, first int, need Rows, height int) [][]byte {
	to = to[:0]
	for y := need.Lo; y < need.Hi; y++ {
		to = append(to, src[BorderReflect101.At(y, height)-first])
	}
	return to
}

// apply computes the rows out of the current call.
func (a *alphaFilter) apply(dst [][]byte, out Rows) {
	const tileRows = 32
	a.rows = mirroredRows(a.rows, a.src, a.first, a.filter.InRows(out), a.in.Height)
	strip := a.filter.strip(a.averages.In)
	for y := 0; y < len(dst); y += tileRows {
		for x := 0; x < a.in.Width; x += strip {
			a.applyTile(dst, Area{Rows{y, min(y+tileRows, len(dst))}, Rows{x, min(x+strip, a.in.Width)}}, strip)
		}
	}
}

// applyTile computes a tile, whose rows count from the first of dst.
func (a *alphaFilter) applyTile(dst [][]byte, tile Area, strip int) {
	reach, colours, size := (len(a.rows)-len(dst))/2, a.layered.plain.Out, a.to.Type.Bytes()
	need := tile.Columns.Grow(a.filter.beside()).Clamp(a.in.Width)
	a.tile = columnsOf(a.tile, a.rows[tile.Rows.Lo:tile.Rows.Hi+2*reach], need, a.in)
	var even []byte
	if a.mixer.isOpaque(a.tile) {
		even = a.alpha
	} else if a.positive && a.mixer.isHidden(a.tile) {
		even = a.hidden
	}
	if even != nil {
		for y := tile.Rows.Lo; y < tile.Rows.Hi; y++ {
			plain := pixelParts{pixelsOf(a.plain[y], tile.Columns, colours), colours.Channels, colours.Channels}
			joinParts(pixelsOf(dst[y], tile.Columns, a.out), plain, pixelParts{even, size, size})
		}
		return
	}
	for len(a.area) < len(a.tile) {
		a.area = append(a.area, aligned(min(strip+2*a.filter.beside(), a.in.Width)*a.averages.In.Channels))
	}
	for i, row := range a.tile {
		a.mixer.weigh(typed[float32](a.area[i]), row)
	}
	for top := tile.Rows.Lo; top < tile.Rows.Hi; top += averagedRows {
		n := min(averagedRows, tile.Rows.Hi-top)
		a.filter.compute(a.area[top-tile.Rows.Lo:], need.Lo, tile.Columns, n)
		for y := top; y < top+n; y++ {
			plain, own := pixelsOf(a.plain[y], tile.Columns, colours), pixelsOf(a.rows[y+reach], tile.Columns, a.in)
			a.mixer.mix(pixelsOf(dst[y], tile.Columns, a.out), plain, a.filter.result(y-top), own)
		}
	}
}
