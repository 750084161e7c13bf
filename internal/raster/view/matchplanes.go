package view

import (
	"math"
	"slices"

	"halorun/internal/metadata"
	"halorun/internal/notice"
	"halorun/internal/raster/source"
)

// Match says how the planes of a partner are matched with those of INPUT.
type Match struct {
	Rule
	// StatesZero says of INPUT and of the partner whether an origin of 0 along z is stated.
	StatesZero  [2]bool
	InSpace     bool      // both are scans, whose axes z have the same zero
	Corrections []string  // that Planes has found
	Beyond      int       // how many planes of the partner it has found above and below INPUT
	Dates       [2]string // of the first two planes that meet although these differ: the partner's, and INPUT's
	Resampled   bool      // some planes of scans lie between those of INPUT
}

// Planes returns the planes of a partner for each plane of INPUT. Along each axis, the partner has either as many
// planes as INPUT, or one that serves all. Along z, the Rule may allow others; a plane beyond the partner then gets none.
func (m *Match) Planes(input, partner *source.Arrangement) ([][]int, error) {
	planes := make([][]int, input.Count)
	if input.Count == partner.Count && (!input.HasAxes() || !partner.HasAxes()) {
		for i := range planes {
			planes[i] = []int{i}
		}
		return planes, nil
	}
	mismatch := notice.Errorf("it has %s, but INPUT has %s"+
		"; along each axis a partner needs one plane, or as many as INPUT; cut it out with 'halorun convert' and option page", partner.CountText(), input.CountText())
	if input.Series == nil || len(partner.Series) != 1 && len(partner.Series) != len(input.Series) {
		return nil, mismatch
	}
	for n, series := range input.Series {
		other := partner.Series[n%len(partner.Series)]
		own, size := sizeOf(other.Planes), sizeOf(series.Planes)
		depths := m.alongZ(series.Z, other.Z)
		if own.T > 1 && own.T != size.T || own.C > 1 && own.C != size.C || depths == nil {
			return nil, mismatch
		}
		m.compareDates(other.T, series.T)

		_, above := depths(-1)
		below, _ := depths(size.Z)
		above, below = min(max(0, above), own.Z), min(max(0, below), own.Z)
		m.Beyond = max(m.Beyond, min(own.Z, above+own.Z-below))
		at := make(map[metadata.Place]int, len(other.Places))
		for i, place := range other.Places {
			at[place] = other.Plane(i)
		}
		for i, place := range series.Places {
			under := &planes[series.Plane(i)]
			lo, hi := depths(place.Z)
			for z := max(0, lo); z < min(hi, own.Z); z++ {
				*under = append(*under, at[metadata.Place{Z: z, C: place.C % own.C, T: place.T % own.T}])
			}
		}
	}
	return planes, nil
}

// compareDates sets Dates. A single plane serves all dates.
func (m *Match) compareDates(partner, input metadata.Axis) {
	for t := 0; partner.Size > 1 && t < partner.Size; t++ {
		own, other := partner.Coordinates.Date(t), input.Coordinates.Date(t)
		if own != other && own != "" && other != "" {
			m.Dates = [2]string{own, other}
			return
		}
	}
}

// alongZ returns a function that gives the partner's planes from lo to hi-1 for one of INPUT, or nil if the axes do not fit.
func (m *Match) alongZ(input, partner metadata.Axis) func(z int) (lo, hi int) {
	grid, own := spanOf(input, input.Unit, m.StatesZero[0]), spanOf(partner, input.Unit, m.StatesZero[1])
	toScale := m.Rule != EdgeToEdge && own.step > 0 && grid.step > 0
	start, step := 0.0, float64(own.size)/float64(grid.size)
	switch {
	case m.InSpace:
		start, step = (grid.begin()-own.begin())/own.step, grid.step/own.step
		m.Resampled = math.Abs(step-1)+math.Abs(start-math.Round(start)) > 0.01
	case own.size == 1:
	case toScale && goByOrigin([]span{own}, []span{grid}):
		start, step = (grid.begin()-own.begin())/own.step, grid.step/own.step
		m.Corrections = slices.Compact(append(m.Corrections, byOrigins))
	case own.size == grid.size, m.Rule == AsMask && grid.size > 1:
	case !toScale || math.Abs(own.length()-grid.length()) >= max(own.step, grid.step):
		return nil
	}
	at := func(z float64) float64 { return min(max(start+float64(step*z), -1), source.MaxSide) }
	return func(z int) (lo, hi int) {
		const tie = 1e-7
		if m.Rule == AsMask {
			return int(math.Floor(at(float64(z)) + tie)), int(math.Ceil(at(float64(z+1)) - tie))
		}
		lo = int(math.Floor(at(float64(z)+0.5) + tie))
		return lo, lo + 1
	}
}

// sizeOf returns the number of planes along each axis.
func sizeOf(p metadata.Planes) metadata.Place {
	return metadata.Place{Z: max(1, p.Z.Size), C: max(1, p.Channels()), T: max(1, p.T.Size)}
}
