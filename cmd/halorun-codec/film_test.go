package main

import (
	"slices"
	"testing"

	"halorun/internal/raster"
)

func TestAlphaOfFilms(t *testing.T) {
	for _, name := range []string{"film.avif", "multiplied.avif"} {
		r, err := open(t, "testdata/"+name, raster.Options{Request: raster.Request{Alpha: raster.AlphaKeep}})
		if err != nil {
			t.Fatal(err)
		}
		got, err := read(r)
		if err != nil || !slices.EqualFunc(got[:4], []byte{200, 60, 40, 100}, func(a, b byte) bool { return max(a, b)-min(a, b) <= 2 }) {
			t.Errorf("%s: %v, %v", name, got[:4], err)
		}
	}
}
