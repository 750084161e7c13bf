package metadata

import (
	"reflect"
	"testing"
)

// The dates are those of cftime.
func TestDates(t *testing.T) {
	for _, c := range []struct {
		value                float64
		unit, calendar, want string
	}{
		{59.25, "days since 2020-01-01", "", "2020-02-29T06:00:00"},
		{59, "days since 2020-1-1 0:0:0", "noleap", "2020-03-01T00:00:00"},
		{59, "days since 2020-01-01", "360_day", "2020-02-30T00:00:00"},
		{-1, "hours since 1850-01-01", "365_day", "1849-12-31T23:00:00"},
		{17067072, "hours since 1-1-1 00:00:0.0", "gregorian", "1948-01-01T00:00:00"},
		{1500, "milliseconds since 1970-01-01T00:00:00Z", "proleptic_gregorian", "1970-01-01T00:00:01.5"},
		{0, "seconds since 1992-10-8 15:15:42.5 -6:00", "", "1992-10-08T21:15:42.5"},
		{1, "months since 2020-01-01", "", ""},
		{1, "days since 2020-13-01", "noleap", ""},
		{1e300, "days since 2020-01-01", "", ""},
		{1, "s", "", ""},
	} {
		if got := (&Coordinates{[]float64{c.value}, c.unit, c.calendar, nil}).Date(0); got != c.want {
			t.Errorf("%v %s (%s) is %q, not %q", c.value, c.unit, c.calendar, got, c.want)
		}
	}
}

func TestAxisOfPlanes(t *testing.T) {
	at := func(step float64, unit string, positions ...float64) (all []Axis) {
		for _, p := range positions {
			all = append(all, Axis{Step: step, Origin: p, Unit: unit})
		}
		return all
	}
	for name, c := range map[string]struct {
		own    []Axis
		want   Axis
		uneven bool
	}{
		"nothing":          {at(0, "", 0, 0), Axis{}, false},
		"only a step":      {at(2, "µm", 0, 0, 0), Axis{Step: 2, Unit: "µm"}, false},
		"only positions":   {at(0, "µm", 5, 8, 11), Axis{Step: 3, Origin: 5, Unit: "µm"}, false},
		"jitter":           {at(2, "µm", 5, 7.1, 9.02), Axis{Step: 2, Origin: 5, Unit: "µm"}, false},
		"every other":      {at(2, "µm", 0, 4, 8), Axis{Step: 4, Unit: "µm"}, false},
		"downwards":        {at(2, "µm", 9, 7, 5), Axis{Step: 2, Unit: "µm"}, false},
		"a gap":            {at(2, "µm", 0, 2, 6), Axis{}, true},
		"different steps":  {append(at(2, "µm", 0), at(3, "µm", 0)...), Axis{}, false},
		"different units":  {append(at(2, "µm", 0), at(2000, "nm", 0)...), Axis{Step: 2, Unit: "µm"}, false},
		"times of a pause": {at(0, "s", 0, 1, 9), Axis{Coordinates: &Coordinates{Values: []float64{0, 1, 9}, Unit: "s"}}, true},
	} {
		c.want.Size = len(c.own)
		if got, uneven := AxisOfPlanes(c.own); !reflect.DeepEqual(got, c.want) || uneven != c.uneven {
			t.Errorf("%s: %+v, %v", name, got, uneven)
		}
	}
}
