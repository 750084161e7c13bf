package view

import (
	"math"
	"slices"
	"time"

	"halorun/internal/metadata"
	"halorun/internal/notice"
	"halorun/internal/raster/source"
)

// Times chooses frames along t, and counts from the first one of each series. The zero value chooses all.
type Times struct {
	Every    int           `json:"every,omitempty"`    // chooses the multiples of this number
	Interval time.Duration `json:"interval,omitempty"` // chooses the first frame at or after each multiple
	From     time.Duration `json:"from,omitempty"`
	To       time.Duration `json:"to,omitempty"` // is not included; 0 means no limit
}

// choose returns the chosen planes from lo to hi-1, and for each series the first t after the range.
func (c Times) choose(all *source.Arrangement, lo, hi int) (planes, ends []int, err error) {
	hasT := func(s metadata.Series) bool { return s.T.Size > 1 || s.T.Coordinates != nil }
	if !slices.ContainsFunc(all.Series, hasT) {
		return nil, nil, notice.Errorf("option every and option time need frames along t, but it has %s; "+
			"name the axis with option axes=tyx, or join files with option stack=t", all.CountText())
	}

	ends = make([]int, len(all.Series))
	var last float64
	for n, series := range all.Series {
		times, known := series.T.Elapsed()
		if !known && max(c.Interval, c.From, c.To) > 0 {
			return nil, nil, notice.Errorf("its frames have no times in ascending order; choose them with option every=N, or with option page=N-M")
		}
		length := times[len(times)-1]
		last = max(last, length)
		// A frame that misses a time only by rounding is at that time.
		slack := min(1e-3, 1e-4*length/float64(len(times)))
		intervals := func(t int) float64 { return math.Floor((times[t] + slack) / c.Interval.Seconds()) }

		for i, at := range series.Places {
			plane, now := series.Plane(i), times[at.T]+slack
			if plane < lo || plane >= hi || (c.From > 0 && now < c.From.Seconds()) || (c.To > 0 && now >= c.To.Seconds()) {
				continue
			}
			ends[n] = max(ends[n], at.T+1)
			isDue := c.Interval == 0 || at.T == 0 || intervals(at.T) > intervals(at.T-1)
			if isDue && at.T%max(1, c.Every) == 0 {
				planes = append(planes, plane)
			}
		}
	}

	switch {
	case planes == nil && c.From.Seconds() > last:
		err = notice.Errorf("option time begins after the last frame, which is at %.8gs; choose an earlier time", last)
	case planes == nil:
		err = notice.Errorf("the range has no chosen frame; widen option time or option page, or lower option every")
	}
	slices.Sort(planes)
	return planes, ends, err
}
