package zarr

import (
	"math"
	"strings"
	"testing"
)

// putDatetimes replaces the times of datasetFolder by some of NumPy's type datetime64.
func (f *folder) putDatetimes(unit string, factor int, values ...int64) {
	kind := named("numpy.datetime64", jsonObject{"unit": unit, "scale_factor": factor})
	f.putArray("time", []int{len(values)}, jsonObject{"data_type": kind, "fill_value": "NaT"})
	f.files["time/c/0"] = littleEndian(values)
}

func TestEachPageHasItsDate(t *testing.T) {
	const newYear = 10957 // 2000-01-01, in days since 1970
	for name, change := range map[string]func(f *folder){
		"CF":               func(*folder) {},
		"days of NumPy":    func(f *folder) { f.putDatetimes("D", 1, newYear+3, newYear+5) },
		"seconds of NumPy": func(f *folder) { f.putDatetimes("s", 1, (newYear+3)*86400, (newYear+5)*86400) },
		"steps of 6 hours": func(f *folder) { f.putDatetimes("h", 6, (newYear+3)*4, (newYear+5)*4) },
		"a dimension of another name": func(f *folder) {
			f.change("data/zarr.json", jsonObject{"dimension_names": []string{"visit", "band", "y", "x"}})
			f.putVector("visit", jsonObject{"units": "hours since 2000-01-04"}, 0, 48)
		},
	} {
		f := datasetFolder(t)
		change(f)

		m := first(t, f.store(""))
		for page, want := range []string{"2000-01-04", "2000-01-06"} {
			if got := m.Metadata(0, page).Axes.T.Coordinates; got == nil || !strings.HasPrefix(got.Date(0), want) {
				t.Errorf("%s: page %d has %+v, want %s", name, page, got, want)
			}
		}
	}
}

func TestUnusableDatesGiveANotice(t *testing.T) {
	days := jsonObject{"units": "days since 2000-01-01"}
	for name, spoil := range map[string]func(f *folder){
		"not a time":   func(f *folder) { f.putDatetimes("D", 1, 3, math.MinInt64) },
		"not a number": func(f *folder) { f.putVector("time", days, 3, math.NaN()) },
		"too many":     func(f *folder) { f.putVector("time", days, 3, 5, 7) },
		"truncated":    func(f *folder) { f.files["time/c/0"] = f.files["time/c/0"][:15] },
		"float16":      func(f *folder) { f.change("time/zarr.json", jsonObject{"data_type": "float16"}) },
	} {
		f := datasetFolder(t)
		spoil(f)

		m := first(t, f.store("")).Metadata(0, 0)
		if m.Axes.T.Coordinates != nil || len(m.Ignored) == 0 {
			t.Errorf("%s: got %+v, with the notices %q", name, m.Axes.T.Coordinates, m.Ignored.Lines())
		}
	}
}

func TestAScalarGivesTheDateOfAllPixels(t *testing.T) {
	f := newFolder(t)
	f.putArray("data", []int{3, 4}, jsonObject{"attributes": jsonObject{"coordinates": "time"}})
	f.putArray("time", []int{}, jsonObject{"attributes": jsonObject{"units": "days since 2000-01-01"}})
	f.files["time/c"] = []byte{3} // the key of an array without axes

	got := first(t, f.store("data")).Metadata(0, 0).Axes.T.Coordinates
	if got == nil || !strings.HasPrefix(got.Date(0), "2000-01-04") {
		t.Errorf("got %+v", got)
	}
}
