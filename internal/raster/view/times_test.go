package view

import (
	"math"
	"slices"
	"testing"
	"time"

	"halorun/internal/metadata"
	"halorun/internal/raster/source"
)

// The chosen frames are those of exact arithmetic, and keep their times and numbers.
func TestTimesAreExact(t *testing.T) {
	const frames, depth = 3100, 2
	p := metadata.Planes{Z: metadata.Axis{Size: depth}, T: metadata.Axis{Size: frames, Step: 1001.0 / 30000, Origin: 7, Unit: "s"}}
	for i := range frames * depth {
		p.Places = append(p.Places, metadata.Place{Z: i % depth, T: i / depth})
	}
	all := &subset{Arrangement: source.Arrangement{Count: len(p.Places), Series: []metadata.Series{{Planes: p}}}}
	at := func(frame int) time.Duration { return time.Duration(frame) * 1001 * time.Second / 30000 }
	for _, c := range []Times{
		{Every: 7, From: at(30), To: at(63)}, {Interval: time.Second}, {Interval: at(3)},
		{Interval: time.Millisecond, From: at(2997)}, {Interval: 100 * time.Millisecond, From: time.Minute},
	} {
		var want []int
		for i := range frames {
			due := c.Interval == 0 || i == 0 || at(i)/c.Interval > at(i-1)/c.Interval
			if due && i%max(1, c.Every) == 0 && at(i) >= c.From && (c.To == 0 || at(i) < c.To) {
				want = append(want, depth*i, depth*i+1)
			}
		}
		got, fit, err := Pages(all, 1, all.Count, c)
		if err != nil || !fit || !slices.Equal(got.Arranged().Chosen, want) {
			t.Fatalf("%+v chooses other planes: %v", c, err)
		}
		axis := got.Arranged().Series[0].T
		for i, seconds := range axis.Seconds() {
			if axis.Coordinates == nil {
				seconds += axis.Origin
			}
			if math.Abs(seconds-7-at(want[depth*i]/depth).Seconds()) > 1e-6 {
				t.Fatalf("%+v: frame %d is at %v", c, i, seconds)
			}
		}
	}
}

func TestChosenFramesLastUntilTheRangeEnds(t *testing.T) {
	p := metadata.Animation{Delays: []int{10, 20, 30, 40, 50, 60}}.Planes()
	p.T.Coordinates.Video = new(metadata.Video)
	all := &subset{Arrangement: source.Arrangement{Count: 6, Series: []metadata.Series{{Planes: p}}}}
	got, _, _ := Pages(all, 1, 5, Times{Every: 3})
	s := got.Arranged().Series[0]
	if !slices.Equal(s.Animation.Delays, []int{60, 90}) {
		t.Errorf("delays: %v", s.Animation.Delays)
	}
	if end := s.T.Video().End; end != 0.15 {
		t.Errorf("end: %v", end)
	}
	for _, to := range []time.Duration{110 * time.Millisecond, time.Second} {
		got, _, _ = Pages(all, 1, 6, Times{To: to})
		if end := got.Arranged().Series[0].T.Video().End; end != to.Seconds() {
			t.Errorf("a range to %v ends at %v", to, end)
		}
	}
}
