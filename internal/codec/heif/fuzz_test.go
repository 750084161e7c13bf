package heif

import (
	"bytes"
	"os"
	"path/filepath"
	"testing"
)

func FuzzParse(f *testing.F) {
	seeds, err := filepath.Glob("../../../cmd/halorun-codec/testdata/*.[ah][ve]*")
	if err != nil || len(seeds) == 0 {
		f.Fatal(seeds, err)
	}
	for _, path := range seeds {
		b, err := os.ReadFile(path)
		if err != nil {
			f.Fatal(err)
		}
		f.Add(b)
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		m, err := Parse(bytes.NewReader(b), int64(len(b)))
		if err != nil {
			return
		}
		if m.Width < 1 || m.Height < 1 || m.Orientation < 1 || m.Orientation > 8 {
			t.Errorf("%+v", m)
		}
		if wrapper, err := m.Wrapper(m.Alpha); err == nil {
			if _, err := boxes(append(wrapper, b...), 0); err != nil {
				t.Error(err)
			}
		}
		if g := m.Grid(m.Alpha); g != nil {
			m.Units(g.Tiles[0])
		}
		m.Prepare(b, m.Alpha)
	})
}

// TestTurns checks that turns follow each other as images would.
func TestTurns(t *testing.T) {
	for _, c := range [][3]int{{6, 6, 3}, {6, 8, 1}, {8, 2, 7}, {6, 2, 5}, {2, 4, 3}, {5, 5, 1}, {1, 7, 7}} {
		if got := after(c[0], c[1]); got != c[2] {
			t.Errorf("%d and then %d is %d, not %d", c[0], c[1], got, c[2])
		}
	}
}

// Display P3 is known by its codes, unless a profile says more.
func TestColourCodes(t *testing.T) {
	colr := func(data string) box { return box{kind: "colr", data: []byte(data)} }
	p3, srgb := colr("nclx\x00\x0c\x00\x0d\x00\x06\x80"), colr("nclx\x00\x01\x00\x0d\x00\x06\x80")
	for _, c := range []struct {
		traits []box
		want   string
	}{{[]box{p3}, "\x0c\x0d\x00\x01"}, {[]box{srgb}, ""}, {[]box{p3, colr("profile data")}, ""}} {
		var m Image
		m.readColours(c.traits)
		if got := m.Meta.ColourChunk("cICP"); string(got) != c.want {
			t.Errorf("%v: %q, want %q", c.traits, got, c.want)
		}
	}
}
