package polygons

import (
	"cmp"
	"fmt"
	"math"
	"slices"

	"halorun/internal/metadata"
	"halorun/internal/raster/view"
)

// UnknownCRS is the Set.CRS of a file that names none, and whose format has no default.
const UnknownCRS = "an unknown CRS"

// System returns the CRS that the polygons have on a map.
func (s *Set) System() string { return cmp.Or(s.CRS, "EPSG:4326") }

// Units says for messages how the coordinates are read on a grid.
func (s *Set) Units(on view.Grid) string {
	switch {
	case s.MayBeDegrees(on):
		return "its coordinates count as pixels, although they may be degrees, since the image has only control points or RPCs"
	case s.CRS == UnknownCRS:
		return "its coordinates have no CRS"
	case s.CRS != "":
		return "its coordinates are in " + Title(s.CRS)
	case on.Image.HasSlideBounds():
		return "its coordinates count from the slide's bounds, as in QuPath"
	case on.Image.Transform() == nil:
		return "without a member crs, its coordinates are pixels"
	}
	return "without a member crs, its coordinates are longitude and latitude"
}

// MayBeDegrees reports whether coordinates that count as pixels may be meant as places on the ground.
func (s *Set) MayBeDegrees(on view.Grid) bool {
	m, hasCRS := on.Image.Map, s.CRS != "" && s.CRS != UnknownCRS
	if hasCRS || on.Image.Transform() != nil || (m.ControlPoints == 0 && !m.RPC) {
		return false
	}
	isBeyond := func(p Point) bool { return math.Abs(p[0]) > 360 || math.Abs(p[1]) > 90 }
	hasBeyond := func(p polygon) bool { return slices.ContainsFunc(slices.Concat(p.rings...), isBeyond) }
	return !slices.ContainsFunc(s.polygons, hasBeyond) && !slices.ContainsFunc(s.points, func(p point) bool { return isBeyond(p.at) })
}

// Title names a CRS for messages.
func Title(crs string) string {
	if _, code := metadata.CRSAsWKT(crs); code != 0 {
		return fmt.Sprint("EPSG:", code)
	}
	return fmt.Sprintf("%.60q", crs)
}

// Corner has x, y and a mark. That is the number of the polygon if a ring begins here, and
// otherwise -1.
type Corner = [3]float64

// Projected returns a copy whose rings a function has replaced. It gets whole rings, and may return
// any others for their polygons.
func (s *Set) Projected(move func([]Corner) ([]Corner, error)) (*Set, error) {
	const together = 1 << 14
	moved := *s
	moved.polygons, moved.bytes = slices.Clone(s.polygons), s.bytes/2 // the original stays, too
	var corners []Corner
	for n, p := range s.polygons {
		moved.polygons[n].rings = nil
		for _, ring := range p.rings {
			mark := float64(n)
			for _, c := range ring {
				corners, mark = append(corners, Corner{c[0], c[1], mark}), -1
			}
		}
		if len(corners) == 0 || len(corners) < together && n+1 < len(s.polygons) {
			continue
		}

		found, err := move(corners)
		if err != nil {
			return nil, err
		}
		moved.addRings(found)
		if moved.Memory() > mostBytes {
			return nil, fmt.Errorf("in the CRS of the image, the features take more than %d GiB of memory; "+remedy, mostBytes>>30)
		}
		moved.Reshaped = moved.Reshaped || len(found) != len(corners)
		corners = corners[:0]
	}
	return &moved, moved.movePoints(move)
}

// addRings gives the polygons the rings that are marked as theirs.
func (s *Set) addRings(corners []Corner) {
	points, end := make([]Point, len(corners)), len(corners)
	for i, c := range slices.Backward(corners) {
		points[i] = Point(c[:])
		if c[2] >= 0 {
			p := &s.polygons[int(c[2])]
			p.rings, end = append(p.rings, points[i:end]), i
			s.bytes += 80
		}
	}
	s.bytes += 16 * int64(len(corners))
}
