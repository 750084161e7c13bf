package deepzoom

import (
	"encoding/json"
	"fmt"
	"math"

	"halorun/internal/codec/pyramid"
	"halorun/internal/portable"
	"halorun/kernels/dtype"
)

// XYZDescription is the TileJSON of a web map.
const XYZDescription = "tiles.json"

// XYZ is the Scheme of a web map.
type XYZ struct {
	pyramid.WebMap
	BaseURL string // "", or it ends with a slash
}

func (s XYZ) layout(o Output) pyramid.Layout {
	l := pyramid.Layout{Levels: []pyramid.Size{o.Size}, Margins: []pyramid.Size{{}}, Rounding: pyramid.Up, Pieces: 1}
	l.Chunk = pyramid.Size{Width: pyramid.MapTile, Height: pyramid.MapTile}
	for level := 1; level <= s.Last-s.First; level++ {
		size, above := s.Tiles(level).Size().Mul(pyramid.MapTile), s.Tiles(level-1).Min
		l.Levels = append(l.Levels, pyramid.Size{Width: size.X, Height: size.Y})
		l.Margins = append(l.Margins, pyramid.Size{Width: above.X % 2 * pyramid.MapTile / 2, Height: above.Y % 2 * pyramid.MapTile / 2})
	}
	return l
}

func (s XYZ) name(w *Writer, b pyramid.Chunk) string {
	corner := s.Tiles(b.Level).Min
	return fmt.Sprintf("%d/%d/%d.%s", s.Last-b.Level, corner.X+b.Column, corner.Y+b.Row, w.extension("jpg"))
}

func (s XYZ) metadata(w *Writer, _ pyramid.ReadFile) ([]pyramid.Entry, error) {
	west, south := s.degrees(s.Area.Min.X, s.Area.Max.Y)
	east, north := s.degrees(s.Area.Max.X, s.Area.Min.Y)
	text, err := json.MarshalIndent(map[string]any{
		"tilejson": "3.0.0", "scheme": "xyz", "tiles": []string{s.BaseURL + "{z}/{x}/{y}." + w.extension("jpg")},
		"minzoom": s.First, "maxzoom": s.Last, "bounds": []float64{west, south, east, north},
	}, "", "  ")
	return []pyramid.Entry{{Name: XYZDescription, Content: append(text, '\n')}}, err
}

// degrees returns the place of a pixel's corner.
func (s XYZ) degrees(x, y int) (longitude, latitude float64) {
	half := math.Ldexp(pyramid.MapTile/2, s.Last)
	rounded := func(halfTurns float64) float64 { return math.Round(halfTurns*180e8) / 1e8 }
	return rounded(float64(x)/half - 1), rounded(2*portable.Atan2(portable.Exp(math.Pi*(1-float64(y)/half)), 1)/math.Pi - 0.5)
}

// mapTile returns the pixels of a tile for its file, and whether they have alpha. They are nil if none is visible. A pixel
// is missing if all its colours are.
func (w *Writer) mapTile(rows [][]byte) (pixels []byte, alpha bool) {
	colours, seen, hidden := w.Channels, false, false
	if w.Alpha {
		colours--
	}
	nodata, marks := w.Nodata.In(dtype.Uint8)
	pixels = make([]byte, 0, len(rows)*pyramid.MapTile*(colours+1))
	for _, row := range rows {
		for ; len(row) > 0; row = row[w.Channels:] {
			opacity, v := byte(255), byte(nodata)
			if w.Alpha {
				opacity = row[colours]
			}
			switch {
			case opacity == 0, marks && row[0] == v && row[colours/2] == v && row[colours-1] == v:
				pixels, opacity = append(pixels, 0, 0, 0, 0)[:len(pixels)+colours+1], 0
			case colours == 1:
				pixels = append(pixels, row[0], opacity)
			default:
				pixels = append(pixels, row[0], row[1], row[2], opacity)
			}
			seen, hidden = seen || opacity > 0, hidden || opacity < 255
		}
	}
	switch {
	case !seen:
		return nil, false
	case hidden && w.Background == nil:
		return pixels, true
	}

	flat, behind := pixels[:0], w.Background
	if colours == 1 && behind != nil {
		behind = []byte{byte((299*int(behind[0]) + 587*int(behind[1]) + 114*int(behind[2]) + 500) / 1000)}
	}
	for ; len(pixels) > 0; pixels = pixels[colours+1:] {
		opacity := int(pixels[colours])
		for c, v := range pixels[:colours] {
			if opacity < 255 {
				v = byte((int(v)*opacity + int(behind[c])*(255-opacity) + 127) / 255)
			}
			flat = append(flat, v)
		}
	}
	return flat, false
}
