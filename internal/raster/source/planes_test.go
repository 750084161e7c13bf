package source_test

import (
	"regexp"
	"slices"
	"strings"
	"testing"

	"halorun/internal/metadata"
	"halorun/internal/raster/source"
)

func TestArrangementFindsEachPlaneInItsSeries(t *testing.T) {
	random := newRandom(t)
	for range 100 {
		a := source.Arrangement{Count: 1 + random.IntN(9)}
		a.Series = make([]metadata.Series, 1+random.IntN(3))

		var want []source.Location
		var wantSeries []int
		for plane := range a.Count {
			n := random.IntN(len(a.Series))
			series := &a.Series[n]
			place := metadata.Place{Z: len(series.Places), C: n}
			series.Path, series.Places = string(rune('A'+n)), append(series.Places, place)
			if len(a.Series) > 1 {
				series.Of = append(series.Of, plane)
			}
			want, wantSeries = append(want, source.Location{Place: place, Path: series.Path}), append(wantSeries, n)
		}

		if got := a.Locations(); !slices.Equal(got, want) {
			t.Fatalf("got the locations %v, want %v", got, want)
		}
		if span := randomSpan(random, a.Count); !slices.Equal(a.LocationsIn(span.Lo, span.Hi), want[span.Lo:span.Hi]) {
			t.Fatalf("the locations in %v are not that part of %v", span, want)
		}
		for plane := range a.Count {
			if got := a.Places()[plane]; got != want[plane].Place {
				t.Fatalf("plane %d is at %v, want %v", plane, got, want[plane].Place)
			}
			if got := a.SeriesOfPlanes()(plane); got != wantSeries[plane] {
				t.Fatalf("plane %d is in series %d, want %d", plane, got, wantSeries[plane])
			}
		}
	}
}

func TestRangeOfPagesKeepsItsLocations(t *testing.T) {
	inWhole := []source.Location{{Place: metadata.Place{Z: 4}}, {Place: metadata.Place{Z: 5}}}
	a := source.Arrangement{Count: 2, Series: []metadata.Series{{Planes: metadata.AlongZ(2)}}, InWhole: inWhole}

	if got := a.LocationsIn(1, 2); !slices.Equal(got, inWhole[1:]) {
		t.Errorf("got %v, want %v", got, inWhole[1:])
	}
}

// numbersIn returns the numbers of a text, with spaces between them.
func numbersIn(text string) string {
	return strings.Join(regexp.MustCompile(`\d+`).FindAllString(text, -1), " ")
}

func TestPagesTextNamesPagesOfTheWholeStack(t *testing.T) {
	for _, c := range []struct {
		chosen, planes []int
		want           string
		omits          bool
	}{
		{planes: []int{2}, want: "3"},
		{planes: []int{1, 2, 3, 4, 5}, want: "2 6"},
		{planes: []int{0, 2, 4, 6}, want: "1 3 5 7"},
		{planes: []int{0, 2, 4, 6, 8}, want: "1 3 5 9", omits: true},
		{chosen: []int{10, 20, 30}, planes: []int{0, 1, 2}, want: "11 21 31"},
	} {
		text := (&source.Arrangement{Chosen: c.chosen}).PagesText(c.planes)

		if numbersIn(text) != c.want || strings.Contains(text, "…") != c.omits {
			t.Errorf("%+v: got %q", c, text)
		}
	}
}

func TestCountTextNamesOnlyStatedAxes(t *testing.T) {
	stated := metadata.Series{Planes: metadata.AlongZ(6)}
	stated.Guessed = false
	guessed := stated
	guessed.Guessed = true

	for _, c := range []struct {
		count  int
		series []metadata.Series
		err    error
		want   string
	}{
		{1, nil, nil, "1"},
		{6, []metadata.Series{stated}, nil, "6 1 1 6"},
		{6, []metadata.Series{guessed}, nil, "6"},
		{6, []metadata.Series{stated}, errCodec, "6"},
		{12, []metadata.Series{stated, stated}, nil, "12 2"},
	} {
		a := source.Arrangement{Count: c.count, NoAxes: "earlier"}
		a.SetSeries(c.series, c.err)

		if text := a.CountText(); numbersIn(text) != c.want {
			t.Errorf("got %q, want the numbers %s", text, c.want)
		}
		if (a.NoAxes != "") != (c.err != nil) {
			t.Errorf("after the error %v, NoAxes is %q", c.err, a.NoAxes)
		}
	}
}

func TestPlaceAlong(t *testing.T) {
	at := metadata.Place{Z: 1, C: 2, T: 3}
	for axis, want := range map[string]*int{"z": &at.Z, "c": &at.C, "t": &at.T} {
		if got := source.PlaceAlong(&at, axis); got != want {
			t.Errorf("%s: got the coordinate %d, want %d", axis, *got, *want)
		}
	}
}

// statingPlanes are planes whose file names its axes.
type statingPlanes struct{ source.Planes }

func (statingPlanes) Stated() source.Stated { return source.Stated{NamesAxes: true} }

func TestPlanesNeedNotStateAnything(t *testing.T) {
	if got := source.StatedBy(statingPlanes{}); got != (source.Stated{NamesAxes: true}) {
		t.Errorf("planes with the method state %+v", got)
	}
	if got := source.StatedBy(struct{ source.Planes }{}); got != (source.Stated{}) {
		t.Errorf("planes without the method state %+v", got)
	}
}
