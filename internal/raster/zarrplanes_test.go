package raster

import (
	"bytes"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"
)

// sourceOf returns the stored planes of a file.
func sourceOf(t testing.TB, s *linkedFiles, name string, o Options) planeSource {
	t.Helper()
	f, err := recognise(s.root(name), o)
	if err != nil {
		t.Fatal(err)
	}
	source, err := f.Reads.stack(f, o)
	if err != nil {
		t.Fatalf("%s: %v", name, err)
	}
	return source
}

// checkLayers reads random areas of random planes of each layer, and compares them with sample.
func checkLayers(t *testing.T, name string, source planeSource, o Options, sample func(plane, band, y, x int) float64) {
	t.Helper()
	rng, members := rand.New(rand.NewPCG(3, 4)), make(map[int][]int)
	for plane, layer := range source.arrangement().Layer {
		if layer > len(members) {
			t.Fatalf("%s: layer %d comes too early", name, layer)
		}
		members[layer] = append(members[layer], plane)
	}
	for i := range 3 * len(members) {
		planes := slices.Clone(members[i/3])
		h, err := source.parse(planes[0], o, true)
		if err != nil {
			t.Fatal(err)
		}
		x, y, width, height := 0, 0, h.Width, h.Height
		if i%3 > 0 {
			x, y, planes = rng.IntN(width), rng.IntN(height), planes[rng.IntN(len(planes)):]
			width, height = 1+rng.IntN(width-x), 1+rng.IntN(height-y)
		}
		l, err := source.(layerSource).layer(planes, o)
		if err != nil {
			t.Fatal(err)
		}
		rowBytes, dst := width*h.PixelBytes(), make([][][]byte, len(planes))
		for k := range dst {
			if i%3 < 2 || rng.IntN(2) == 0 {
				dst[k] = slices.Collect(slices.Chunk(make([]byte, height*rowBytes), rowBytes))
			}
		}
		if err := l.read(x, y, dst); err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		if all := int64(len(planes) * width * height); i%3 == 0 && l.decoded() != all {
			t.Errorf("%s: %d pixels were decoded of %d", name, l.decoded(), all)
		}
		want := make([]byte, rowBytes)
		for k, rows := range dst {
			for row, got := range rows {
				for n := range width * h.Channels {
					h.Type.Set(want, n, sample(planes[k], h.step.Picked[n%h.Channels]-1, y+row, x+n/h.Channels))
				}
				if !bytes.Equal(got, want) {
					t.Fatalf("%s: plane %d of %v, %d×%d at %d,%d: wrong samples", name, planes[k], planes, width, height, x, y)
				}
			}
		}
	}
}

func TestLayersOfZarrs(t *testing.T) {
	t.Parallel()
	s, cases := goldenZarrs(t)
	layered := 0
	for _, name := range slices.Sorted(maps.Keys(cases)) {
		for _, bands := range [][]int{nil, {cases[name].size("c")}} {
			o := Options{MaxPixels: 1 << 30, Keeps: true, Planes: AllPlanes, Bands: bands}
			source := sourceOf(t, s, name, o)
			checkLayers(t, name, source, o, cases[name].zarrSample)
			layered += min(1, len(source.arrangement().Layer))
		}
	}
	if n := s.open.Load(); n != 0 || layered < 10 {
		t.Errorf("%d files are still open, and %d Zarrs have layers", n, layered)
	}
}
