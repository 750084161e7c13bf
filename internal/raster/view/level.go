package view

import (
	"halorun/internal/metadata"
	"halorun/internal/notice"
	"halorun/internal/raster/source"
)

// hintPixels is how many pixels AutoLevel must save to be worth a notice.
const hintPixels = 1 << 20

// Level returns an upright plane with the place and the pixel size of the level that o has chosen. Formats
// decode that level, but state the place of level 0.
func Level(from source.Source, o source.Copy, findsObjects bool) source.Source {
	if len(from.Describe().Levels) < 2 {
		return from
	}
	v := source.ViewOf(from)
	h, by := v.Header, v.Header.Downsample
	place := metadata.Placement{by[0], 0, h.Corner[0], 0, by[1], h.Corner[1]}
	switch full := h.Levels[0]; o.Level {
	case source.AutoLevel: // the job sees the full image, which a decoder has shrunk
		if o.Least != nil || h.Corner != [2]float64{} {
			h.Coarser = place
		}
	case 0:
		h.Image.Levels = len(h.Overviews())
		auto := h.Levels[o.AutoLevelAmong(h.Levels, h.Orientation)]
		if h.Full == [2]int{} && full[0]*full[1]-auto[0]*auto[1] >= hintPixels {
			h.Notices.Add(notice.Detail.Of("option input-level=auto would be faster: it reads the file's copy of %d×%d pixels", auto[0], auto[1]))
		}
	default:
		h.OnFull = place
		if findsObjects && h.Stated().PhysicalSize() != nil {
			h.Corrections = append(h.Corrections, "positions of objects in levels")
		}
		h.Meta.Derivation.Resampled = true
		h.Image = h.Placed(place)
		h.OnLevel = &metadata.Move{Placement: place, Width: h.Width, Height: h.Height}
	}
	return &v
}
