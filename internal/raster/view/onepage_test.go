package view

import (
	"runtime"
	"testing"

	"halorun/internal/metadata"
)

func TestOnePageDoesNotCopyItsStack(t *testing.T) {
	const count = 200_000
	times := &metadata.Coordinates{Unit: "s", Video: new(metadata.Video)}
	planes := metadata.Planes{Z: metadata.Axis{Size: 1}, T: metadata.Axis{Size: count, Coordinates: times}}
	for i := range count {
		planes.Places = append(planes.Places, metadata.Place{T: i})
		times.Values = append(times.Values, float64(i))
	}
	all := new(subset)
	all.Count, all.Series = count, []metadata.Series{{Planes: planes}}

	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	page, _, err := Pages(all, 701, 701, Times{})
	runtime.ReadMemStats(&after)
	if err != nil {
		t.Fatal(err)
	}
	if at := page.Arranged().Locations()[0]; at.T != 700 {
		t.Errorf("page 701 lies at %v", at)
	}
	if bytes := after.TotalAlloc - before.TotalAlloc; bytes > count {
		t.Errorf("one of %d pages allocates %d bytes", count, bytes)
	}
}
