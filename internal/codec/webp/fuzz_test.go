package webp

import (
	"bytes"
	"os"
	"path/filepath"
	"testing"
)

func FuzzRead(f *testing.F) {
	seeds, err := filepath.Glob("../../raster/testdata/pictures/*.webp")
	if err != nil || len(seeds) == 0 {
		f.Fatal(seeds, err)
	}
	for i, path := range seeds {
		b, err := os.ReadFile(path)
		if err != nil {
			f.Fatal(err)
		}
		f.Add(b, byte(i))
	}
	f.Fuzz(func(t *testing.T, b []byte, number byte) {
		m, err := Parse(bytes.NewReader(b), int64(len(b)), int(number/2), number%2 == 1)
		if err != nil || m.Width*m.Height > 1<<16 || m.Width*m.Height < 1 {
			return
		}
		row, err := m.Rows()
		if err != nil {
			return
		}
		dst := make([]byte, m.Width*m.Channels)
		for y := range m.Height {
			row(dst, y)
		}
	})
}
