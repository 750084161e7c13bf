package view

import (
	"math"
	"slices"

	"halorun/internal/metadata"
	"halorun/internal/notice"
)

// byOrigins is the entry in Corrections for an image that is placed by its origin instead of edge
// to edge.
const byOrigins = "labels and masks by their origins"

// span is where the pixels or planes of an image lie along one axis.
type span struct {
	origin, step float64 // the origin is the centre of the first one
	size         int
	stated       bool // otherwise the origin is 0 because the file has none
}

func (s span) begin() float64  { return s.origin - s.step/2 }
func (s span) length() float64 { return s.step * float64(s.size) }

func (s span) sameStep(other span) bool { return math.Abs(s.step/other.step-1) < 1e-3 }

// contains reports whether another span lies within s, but for the rounding of its size.
func (s span) contains(other span) bool {
	slack := max(s.step, other.step)
	return other.begin() > s.begin()-slack && other.begin()+other.length() < s.begin()+s.length()+slack
}

// spanOf returns an axis in a unit. Its step is 0 if that is impossible.
func spanOf(a metadata.Axis, unit string, statesZero bool) span {
	step := a.StepIn(unit)
	if a.Unit == unit {
		step = a.Step
	}
	return span{a.Origin * (step / a.Step), step, max(1, a.Size), statesZero || a.Origin != 0}
}

// spans returns the axes x and y of two images in one unit, or nil unless both have the size of their pixels.
func (t Grid) spans(grid Grid) (own, other []span) {
	of := func(g Grid) []span {
		s, at := g.Image.PixelSize(), g.Image.Place.Origin()
		stated, unit := g.Image.Place.HasOrigin || at != [2]float64{}, grid.Image.Place.Unit
		return []span{
			spanOf(metadata.Axis{Size: g.Width, Step: s.X, Origin: at[0], Unit: s.Unit}, unit, stated),
			spanOf(metadata.Axis{Size: g.Height, Step: s.Y, Origin: at[1], Unit: s.Unit}, unit, stated),
		}
	}
	if !t.isToScale() || !grid.isToScale() || !(of(t)[0].step > 0) {
		return nil, nil
	}
	return of(t), of(grid)
}

// isToScale reports whether the image has a pixel size that is not meant for printing.
func (t Grid) isToScale() bool {
	return t.Image.PixelSize() != nil && t.Image.Place.Source != metadata.ByResolution
}

// Differences returns notices if two images of one size differ in pixel size, origin or vertical datum. They do
// not name the first one.
func (t Grid) Differences(grid Grid) notice.List {
	notices := t.heightNotices(grid)
	own, other := t.spans(grid)
	if !slices.EqualFunc(own, other, span.sameStep) {
		notices.Addf("it has another pixel size than %s, but is not resampled", grid.Name)
	}
	return append(notices, originNotices(own, other, grid.Name)...)
}

// DepthNotices says if two volumes, whose planes meet by their numbers, differ along z. It does not name the first one.
func DepthNotices(z, gridZ metadata.Axis, gridName string) (notices notice.List) {
	own, other := spanOf(z, gridZ.Unit, false), spanOf(gridZ, gridZ.Unit, false)
	if own.size > 1 && own.step > 0 && other.step > 0 && (!own.sameStep(other) || !sameCorner([]span{own}, []span{other})) {
		notices.Addf("along z, it has another step or origin than %s, but its planes are stacked by their numbers", gridName)
	}
	return notices
}

// originNotices says if two images that lie edge to edge begin at different places.
func originNotices(own, other []span, gridName string) notice.List {
	if sameCorner(own, other) {
		return nil
	}
	n := notice.Of("it has another origin than %s, but the two are aligned edge to edge", gridName)
	if goByOrigin(own, other) {
		n = n.Use("grid=union", "with {} they are aligned by their origins")
	}
	return notice.List{n}
}

// sameCorner reports whether two images begin at the same place, within half a pixel. Many programs give a level the origin
// of the full image, which is that much off.
func sameCorner(own, other []span) bool {
	return slices.EqualFunc(own, other, func(a, b span) bool { return math.Abs(a.begin()-b.begin()) < max(a.step, b.step)/2 })
}

// goByOrigin reports whether two images state places that differ from lying edge to edge. A missing origin counts as 0 only
// if one image then is a part of the other, as after a crop.
func goByOrigin(own, other []span) bool {
	if own == nil {
		return false
	}
	sameOrigin := slices.EqualFunc(own, other, func(a, b span) bool { return a.origin == b.origin })
	sameLength := slices.EqualFunc(own, other, func(a, b span) bool { return math.Abs(a.length()-b.length()) < (1-tolerance)*max(a.step, b.step) })
	sameEdges := slices.EqualFunc(own, other, func(a, b span) bool {
		return math.Abs(a.begin()-b.begin())+math.Abs(a.length()-b.length()) < tolerance*min(a.step, b.step)
	})
	switch {
	case sameEdges, sameOrigin && sameLength:
		return false
	case own[0].stated == other[0].stated:
		return own[0].stated
	}
	return !sameLength && (slices.EqualFunc(own, other, span.contains) || slices.EqualFunc(other, own, span.contains))
}

// StatesZero reports whether an image that is not a map states an origin of 0 along all axes. An
// OME-Zarr does so even if it was made of an image without a position.
func (t Grid) StatesZero() bool {
	return t.Image.Place.HasOrigin && !t.hasPlace() && t.Image.Place.Origin() == [2]float64{} && t.Image.Z.Origin == 0
}

// SameButForOrigin reports whether an image has the dimensions and the pixel size of a grid's full
// level. A single plane fits any depth.
func (t Grid) SameButForOrigin(grid Grid) bool {
	own, other := t.spans(grid)
	if own == nil || t.Full != grid.Full {
		return false
	}
	other[0].step /= grid.OnFull[0]
	other[1].step /= grid.OnFull[4]

	z, gridZ := spanOf(t.Image.Z, grid.Image.Z.Unit, true), spanOf(grid.Image.Z, grid.Image.Z.Unit, true)
	otherStep := z.step > 0 && gridZ.step > 0 && !z.sameStep(gridZ)
	sameDepth := z.size == 1 || (z.size == gridZ.size && !otherStep)
	return sameDepth && slices.EqualFunc(own, other, span.sameStep)
}

// IsOffset reports whether two images begin at different places, in the plane or along z.
func (t Grid) IsOffset(grid Grid) bool {
	return !sameCorner(t.spans(grid)) || (t.Image.Z.Size > 1 && t.Image.Z.Origin != grid.Image.Z.Origin)
}

// placeByOrigin returns how an image lies on a grid, given the axes x and y of both.
func placeByOrigin(own, grid []span) Placing {
	of := func(s []span) metadata.Placement {
		return metadata.Placement{s[0].step, 0, s[0].begin(), 0, s[1].step, s[1].begin()}
	}
	return Placing{Width: grid[0].size, Height: grid[1].size, Grid: of(grid), Image: of(own), Corrections: []string{byOrigins}, stated: true}
}
