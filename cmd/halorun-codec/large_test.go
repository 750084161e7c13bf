package main

import (
	"testing"

	"halorun/internal/testfacts"
	"halorun/ranks/raster"
)

func TestMemoryOfDeepAVIF(t *testing.T) {
	firstRow := func(name string) error {
		r, err := open(t, "testdata/"+name, raster.Options{MaxPixels: 1 << 26})
		if err != nil {
			t.Fatal(err)
		}
		return r.ReadRows(0, [][]byte{make([]byte, 3*r.Info().Width)})
	}
	if err := firstRow("grain.avif"); err != nil {
		t.Error(err)
	}
	if err := firstRow("large.avif"); !testfacts.States(err, "256 MiB", "--grid") || testfacts.States(err, "damaged") {
		t.Errorf("a frame beyond the decoder's limit: %v", err)
	}
}
