package local

import (
	"os"
	"path/filepath"
	"testing"

	"halorun/internal/storage"
)

func TestOnlyScatteredReadsRequestTheirStretch(t *testing.T) {
	const row, tile, first = 768, 256 * 768, 8 * stretchBytes
	for name, c := range map[string]struct {
		at    func(i int64) int64
		bytes int
		want  int
	}{
		"in order":            {func(i int64) int64 { return first + i*row }, row, 0},
		"rows of ten tiles":   {func(i int64) int64 { return first + i%10*tile + i/10*row }, row, 1},
		"from the bottom up":  {func(i int64) int64 { return first - (i+1)*stretchBytes/25 }, row, 4},
		"one read in each":    {func(i int64) int64 { return first + i*stretchBytes }, row, 0},
		"large reads":         {func(i int64) int64 { return first + i%2*stretchBytes/2 }, stretchBytes / 4, 0},
		"a header's pointers": {func(i int64) int64 { return i % 7 * 100 }, 8, 0},
	} {
		var s stretches
		got := 0
		for i := range int64(100) {
			if s.isScattered(c.at(i), c.bytes) {
				got++
			}
		}
		if got != c.want {
			t.Errorf("%s: %d stretches are requested, want %d", name, got, c.want)
		}
	}
}

func TestIdentifyRequestsNoStretch(t *testing.T) {
	file, err := os.Create(filepath.Join(t.TempDir(), "image"))
	if err != nil {
		t.Fatal(err)
	}
	f := Of(file)
	defer f.Close()
	if err := file.Truncate(8 * stretchBytes); err != nil {
		t.Fatal(err)
	}
	if _, err := storage.Identify(storage.File{Context: t.Context(), Object: f}, nil); err != nil {
		t.Fatal(err)
	}
	if len(f.read.ends) > 0 {
		t.Errorf("the samples count as reads of the stretches %v", f.read.ends)
	}
}
