package main

import (
	"math/rand/v2"
	"os"
	"path/filepath"
	"testing"

	"halorun/internal/raster"
	"halorun/internal/raster/codec"
	"halorun/internal/scratch"
	"halorun/internal/testutil/testfacts"
	"halorun/internal/testutil/testsample"
)

func TestMemoryOfDeepAVIF(t *testing.T) {
	testsample.Slow(t)
	firstRow := func(name string) error {
		r, err := open(t, "testdata/"+name, raster.Options{Request: raster.Request{MaxPixels: 1 << 26}})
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

// TestMemoryOfWebP encodes noise, which needs the most memory, with and without alpha.
func TestMemoryOfWebP(t *testing.T) {
	testsample.Slow(t)
	noise := make([]byte, 1600*1400*4)
	rand.NewChaCha8([32]byte{}).Read(noise)
	path := filepath.Join(t.TempDir(), "noise")
	if err := os.WriteFile(path, noise, 0o600); err != nil {
		t.Fatal(err)
	}
	for _, channels := range []string{"3", "4"} {
		from, err := os.Open(path)
		if err != nil {
			t.Fatal(err)
		}
		defer from.Close()
		to, err := scratch.New(scratch.InMemory)
		if err != nil {
			t.Fatal(err)
		}
		defer to.Close()
		if err := codec.Run(from, to, codec.Encode, "1600", "1400", channels, "100"); err != nil {
			t.Errorf("%s channels: %v", channels, err)
		}
	}
}
