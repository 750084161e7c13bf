package source_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"halorun/internal/option"
	"halorun/internal/raster/source"
	"halorun/internal/samples"
)

func TestSetBands(t *testing.T) {
	for _, c := range []struct {
		text  string
		bands []int
		names []string
	}{
		{"3, b2 ,1", []int{3, 2, 1}, nil},
		{fmt.Sprint(source.MaxSamples), []int{source.MaxSamples}, nil},
		{" nir ,2,b", []int{0, 2, 0}, []string{"nir", "", "b"}},
		{`band("8"), band( 'a,b' ) ,4`, []int{0, 0, 4}, []string{"8", "a,b", ""}},
	} {
		o := source.Request{Bands: []int{0}, BandNames: []string{"earlier"}}

		if err := o.SetBands(c.text); err != nil {
			t.Errorf("%s: %v", c.text, err)
		}
		if !slices.Equal(o.Bands, c.bands) || !slices.Equal(o.BandNames, c.names) {
			t.Errorf("%s: got %v and %q", c.text, o.Bands, o.BandNames)
		}
	}
}

func TestSetBandsRefusesBadLists(t *testing.T) {
	most := strings.Repeat("1,", samples.MaxBands-1) + "1"
	if err := new(source.Request).SetBands(most); err != nil {
		t.Error(err)
	}

	for _, text := range []string{
		"", "1,", ",1", "0", "b0", "-1", "1.5", "1 2", fmt.Sprint(source.MaxSamples + 1), "99999999999999999999", most + ",1",
		"band(a)", `band("a"`, `band("a")b`, `band("")`, "a\xff", `band("\xff")`,
	} {
		o := source.Request{Bands: []int{7}}

		if err := o.SetBands(text); option.Blamed(err) != "bands" {
			t.Errorf("%.40q: got the error %v", text, err)
		}
		if !slices.Equal(o.Bands, []int{7}) {
			t.Errorf("%.40q has changed the request", text)
		}
	}
}

func TestBandsTextIsReadBack(t *testing.T) {
	pieces := []string{"b", "B", "1", "-", ".", " ", "\t", "\u00a0", ",", "band(", ")", `"`, "'", `\`, "é", "red"}

	random := newRandom(t)
	for range 500 {
		var name string
		for range 1 + random.IntN(3) {
			name += pieces[random.IntN(len(pieces))]
		}
		want := source.Request{Bands: []int{0, 1 + random.IntN(20), 0}, BandNames: []string{name, "", name}}

		var got source.Request
		if err := got.SetBands(want.BandsText()); err != nil {
			t.Fatalf("%q: %v", name, err)
		}
		if !slices.Equal(got.Bands, want.Bands) || !slices.Equal(got.BandNames, want.BandNames) {
			t.Fatalf("%s became %v and %q", want.BandsText(), got.Bands, got.BandNames)
		}
	}
}

func TestParseBandsTakesOnlyNumbers(t *testing.T) {
	if got, err := source.ParseBands("4,b1"); err != nil || !slices.Equal(got, []int{4, 1}) {
		t.Errorf("got %v and the error %v", got, err)
	}

	for _, text := range []string{"1,nir", "0"} {
		if _, err := source.ParseBands(text); option.Blamed(err) != "bands" {
			t.Errorf("%s: got the error %v", text, err)
		}
	}
}

func TestBandsAmongNumbersTheNames(t *testing.T) {
	o := source.Request{Bands: []int{0, 1, 0}, BandNames: []string{"NIR", "", "green"}}

	if got, err := o.BandsAmong([]string{"red", "green", "nir"}); err != nil || !slices.Equal(got, []int{3, 1, 2}) {
		t.Errorf("got %v and the error %v", got, err)
	}

	// The names are looked up again for each file.
	if _, err := o.BandsAmong([]string{"red", "green"}); option.Blamed(err) != "bands" {
		t.Errorf("a missing name gives the error %v", err)
	}
}
