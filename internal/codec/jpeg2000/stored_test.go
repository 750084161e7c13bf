package jpeg2000

import (
	"math/rand/v2"
	"os"
	"testing"
)

// Files that opj_compress has made of a testImage give that image again. They are stored, so that one test of the
// whole decoder needs no tool. HALORUN_UPDATE=1 writes them again.
func TestStoredFiles(t *testing.T) {
	p := testImage{width: 53, height: 37, components: 3, bits: 8}
	planes := p.raw(rand.New(rand.NewPCG(1, 2)))
	for _, c := range []struct {
		file, flags string
		tolerance   int
	}{
		{"testdata/reversible.j2k", "-n 3 -t 32,32 -b 8,8 -r 20,1 -p RPCL -mct 1", 0},
		{"testdata/irreversible.j2k", "-n 3 -I -mct 1", 3},
	} {
		if os.Getenv("HALORUN_UPDATE") != "" {
			must(t, os.WriteFile(c.file, compress(t, p, c.flags), 0o666))
		}
		data, err := os.ReadFile(c.file)
		must(t, err)

		m := opened(t, data)
		pixels := pixelsOf(t, m, 0, whole(m, 0))
		if len(pixels) != len(planes) {
			t.Fatalf("%s has %d samples, want %d", c.file, len(pixels), len(planes))
		}
		for i, got := range pixels {
			want := planes[i%p.components*p.width*p.height+i/p.components]
			if int(max(got, want)-min(got, want)) > c.tolerance {
				t.Fatalf("%s: sample %d is %d, want %d", c.file, i, got, want)
			}
		}
	}
}
