package view

import (
	"errors"
	"fmt"

	"halorun/internal/codec/metadata"
	"halorun/internal/raster/source"
)

// MatchPlanes returns the planes of a partner for each plane of INPUT. Along each axis, the partner has either as many
// planes as INPUT, or one that serves all. With anyDepth it spans the same depth with any number of planes, and a plane
// of INPUT gets all that it overlaps.
func MatchPlanes(input, partner *source.Arrangement, anyDepth bool) ([][]int, error) {
	planes := make([][]int, input.Count)
	if input.Count == partner.Count && (!input.HasAxes() || !partner.HasAxes()) {
		for i := range planes {
			planes[i] = []int{i}
		}
		return planes, nil
	}
	mismatch := errors.New("it has " + countPlanes(partner) + ", but INPUT has " + countPlanes(input) +
		"; along each axis a partner needs one plane, or as many as INPUT; cut it out with 'halorun run' and option page")
	if input.Series == nil || len(partner.Series) != 1 && len(partner.Series) != len(input.Series) {
		return nil, mismatch
	}
	for n, series := range input.Series {
		other := partner.Series[n%len(partner.Series)]
		own, size := sizeOf(other.Planes), sizeOf(series.Planes)
		if own.T > 1 && own.T != size.T || own.C > 1 && own.C != size.C || own.Z > 1 && own.Z != size.Z && (!anyDepth || size.Z == 1) {
			return nil, mismatch
		}
		at := make(map[metadata.Place]int, len(other.Places))
		for i, place := range other.Places {
			at[place] = other.Plane(i)
		}
		for i, place := range series.Places {
			under := &planes[series.Plane(i)]
			for z := place.Z * own.Z / size.Z; z*size.Z < (place.Z+1)*own.Z; z++ {
				*under = append(*under, at[metadata.Place{Z: z, C: place.C % own.C, T: place.T % own.T}])
			}
		}
	}
	return planes, nil
}

// sizeOf returns the number of planes along each axis.
func sizeOf(p metadata.Planes) metadata.Place {
	return metadata.Place{Z: max(1, p.Z.Size), C: max(1, p.Channels()), T: max(1, p.T.Size)}
}

// countPlanes names the number of planes for messages.
func countPlanes(a *source.Arrangement) string {
	switch {
	case a.Count == 1:
		return "1 plane"
	case len(a.Series) > 1:
		return fmt.Sprintf("%d planes in %d series", a.Count, len(a.Series))
	case !a.HasAxes():
		return fmt.Sprintf("%d planes", a.Count)
	}
	size := sizeOf(a.Series[0].Planes)
	return fmt.Sprintf("%d planes (t, c, z: %d, %d, %d)", a.Count, size.T, size.C, size.Z)
}
