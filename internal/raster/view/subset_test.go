package view

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"halorun/internal/metadata"
	"halorun/internal/option"
	"halorun/internal/raster/source"
	"halorun/internal/testutil/testfacts"
)

// plate returns two series of two times, whose planes alternate.
func plate() *book {
	half := arranged(metadata.Place{Z: 1, C: 1, T: 2}).Series[0].Planes
	b := along("z", row(0), row(1), row(2), row(3))
	b.Series = []metadata.Series{{Planes: half, Path: "A/1", Of: []int{0, 2}}, {Planes: half, Path: "A/2", Of: []int{1, 3}}}
	b.Groups = make([]metadata.Group, 1)
	return b
}

func TestChoosingASeries(t *testing.T) {
	one, noAxes, well := along("z", row(0)), along("z", row(0)), along("z", row(0))
	noAxes.Series, noAxes.NoAxes = nil, "the reason"
	for fact, c := range map[string]struct {
		from *book
		n    int
	}{"the reason": {noAxes, 0}, "1 series": {one, 1}, "2 series": {plate(), 2}} {
		if _, err := Series(c.from, c.n); option.Blamed(err) != "series" || !testfacts.States(err, fact) {
			t.Errorf("%v lacks %q", err, fact)
		}
	}

	well.Groups = make([]metadata.Group, 1)
	if got := must(Series(well, 0)).Arranged(); got.Groups != nil {
		t.Error("the only series of a plate is a plate")
	}
	if got := must(Series(plate(), 0)); got.Arranged().Count != 2 || summary(got.Open(1, asStored)) != "[2]" {
		t.Errorf("the first series is %+v", got.Arranged())
	}
}

func TestPagesKeepWhatTheyFill(t *testing.T) {
	pagesOf := func(from source.Planes, first, last int, times Times) *source.Arrangement {
		got, _, err := Pages(from, first, last, times)
		return must(got, err).Arranged()
	}
	if got := pagesOf(plate(), 1, 4, Times{Every: 2}); got.Groups == nil || got.Series[1].Path != "A/2" || got.Series[1].Plane(0) != 1 {
		t.Errorf("some times of a plate: %+v", got)
	}
	if got := pagesOf(plate(), 1, 3, Times{}); got.Groups != nil || len(got.Series) != 2 || got.Series[0].Plane(1) != 2 {
		t.Errorf("some pages of a plate: %+v", got)
	}
	if got := pagesOf(plate(), 2, 2, Times{}); len(got.Series) != 1 || got.Series[0].Of != nil {
		t.Errorf("one page of a plate: %+v", got)
	}

	channels := along("c", row(0), row(1), row(2))
	channels.Series[0].Names = []string{"a", "b", "c"}
	if got := pagesOf(channels, 2, 3, Times{}).Series[0].Names; !slices.Equal(got, []string{"b", "c"}) {
		t.Errorf("the last two channels are named %q", got)
	}

	reversed := along("z", row(0), row(1), row(2))
	reversed.Series[0].Of = []int{2, 1, 0}
	if got := pagesOf(reversed, 1, 2, Times{}).Places(); got[0].Z != 1 || got[1].Z != 0 {
		t.Errorf("pages in reverse order lie at %v", got)
	}
	if got := pagesOf(along("t", row(0), row(1), row(2), row(3)), 2, 4, Times{Every: 2}).Chosen; !slices.Equal(got, []int{2}) {
		t.Errorf("every second frame from page 2 on: %v", got)
	}
}

func TestTimesThatChooseNothing(t *testing.T) {
	untimed, timed := along("t", row(0), row(1), row(2)), along("t", row(0), row(1), row(2))
	timed.Series[0].T.Step, timed.Series[0].T.Unit = 1.25, "s"
	for name, c := range map[string]struct {
		from  *book
		times Times
		fact  string
	}{
		"no axis t":          {along("z", row(0), row(1)), Times{Every: 2}, "axes=tyx"},
		"no times":           {untimed, Times{To: time.Second}, "every=N"},
		"after the end":      {timed, Times{From: 3 * time.Second}, "2.5s"},
		"between two frames": {timed, Times{From: time.Second / 2, To: time.Second}, "option page"},
	} {
		if _, _, err := Pages(c.from, 1, c.from.Count, c.times); !testfacts.States(err, c.fact) {
			t.Errorf("%s: %v", name, err)
		}
	}

	still := along("t", row(0))
	still.Series[0].T.Coordinates = &metadata.Coordinates{Values: []float64{0}, Unit: "s"}
	if _, _, err := Pages(still, 1, 1, Times{Every: 2}); err != nil {
		t.Errorf("a video of one frame: %v", err)
	}
}

func TestPlanesOfAPartner(t *testing.T) {
	sized := func(t, c, z int) *source.Arrangement { return arranged(metadata.Place{T: t, C: c, Z: z}) }
	unnamed := func(planes int) *source.Arrangement { return &source.Arrangement{Count: planes} }
	thick := func(planes int, step float64) *source.Arrangement {
		a := sized(1, 1, planes)
		a.Series[0].Z.Step, a.Series[0].Z.Unit = step, "µm"
		return a
	}
	three := &source.Arrangement{Count: 3, Series: slices.Repeat(sized(1, 1, 1).Series, 3)}
	for name, c := range map[string]struct {
		input, partner *source.Arrangement
		want           string // "" if it is refused
	}{
		"no axes":              {sized(2, 1, 1), unnamed(2), "[[0] [1]]"},
		"INPUT without axes":   {unnamed(2), sized(2, 1, 1), "[[0] [1]]"},
		"fewer, without axes":  {unnamed(2), sized(1, 1, 1), ""},
		"more, without axes":   {sized(2, 1, 1), unnamed(3), ""},
		"one for all channels": {sized(2, 2, 1), sized(2, 1, 1), "[[0] [0] [1] [1]]"},
		"one for all times":    {sized(2, 2, 1), sized(1, 2, 1), "[[0] [1] [0] [1]]"},
		"other times":          {sized(3, 1, 1), sized(2, 1, 1), ""},
		"other channels":       {sized(1, 3, 1), sized(1, 2, 1), ""},
		"other axes":           {sized(2, 1, 1), sized(1, 2, 1), ""},
		"one for all series":   {plate().Arranged(), sized(2, 1, 1), "[[0] [0] [1] [1]]"},
		"one for each series":  {plate().Arranged(), plate().Arranged(), "[[0] [1] [2] [3]]"},
		"other series":         {plate().Arranged(), three, ""},
		"the same depth":       {thick(4, 1), thick(2, 2), "[[0] [0] [1] [1]]"},
		"another depth":        {thick(4, 1), thick(2, 1), ""},
	} {
		got, err := (&Match{Rule: ByOrigin}).Planes(c.input, c.partner)
		if c.want == "" && err == nil || c.want != "" && fmt.Sprint(got) != c.want {
			t.Errorf("%s: %v, %v", name, got, err)
		}
	}
}

func TestDatesOfAPartner(t *testing.T) {
	dated := func(days ...float64) *source.Arrangement {
		a := arranged(metadata.Place{T: len(days), C: 1, Z: 1})
		a.Series[0].T.Coordinates = &metadata.Coordinates{Values: days, Unit: "days since 2020-01-01"}
		return a
	}
	undated := arranged(metadata.Place{T: 2, C: 1, Z: 1})
	for name, c := range map[string]struct {
		input, partner *source.Arrangement
		differ         bool
	}{
		"the same":         {dated(0, 1), dated(0, 1), false},
		"another last one": {dated(0, 1), dated(0, 2), true},
		"one for all":      {dated(0, 1), dated(5), false},
		"only INPUT's":     {dated(0, 1), undated, false},
		"only its own":     {undated, dated(0, 1), false},
	} {
		var m Match
		if _, err := m.Planes(c.input, c.partner); err != nil || (m.Dates != [2]string{}) != c.differ {
			t.Errorf("%s: %q, %v", name, m.Dates, err)
		}
	}
}
