package raster

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"fmt"
	"maps"
	"math/rand/v2"
	"reflect"
	"slices"
	"strings"
	"testing"

	"halorun/internal/codec/npy"
	"halorun/internal/notice"
	"halorun/internal/raster/source"
	"halorun/internal/raster/source/sourcetest"
	"halorun/internal/samples"
)

// sourceOf returns the stored planes of a file.
func sourceOf(t testing.TB, s *linkedFiles, name string, o Options) source.Planes {
	t.Helper()
	f, err := Identify(s.root(name), o)
	if err != nil {
		t.Fatal(err)
	}
	from, err := f.Reads.Pages.Stack(f, o)
	if err != nil {
		t.Fatalf("%s: %v", name, err)
	}
	return from
}

// checkLayers reads random areas of random planes of each layer, and compares them with sample.
func checkLayers(t *testing.T, name string, from source.Planes, o Options, sample func(plane, band, y, x int) float64) {
	t.Helper()
	rng, members := rand.New(rand.NewPCG(3, 4)), make(map[int][]int)
	for plane, layer := range from.Arranged().Layer {
		if layer > len(members) {
			t.Fatalf("%s: layer %d comes too early", name, layer)
		}
		members[layer] = append(members[layer], plane)
	}
	if planes := members[0]; planes != nil {
		sourcetest.Laws(t, len(planes), func() source.Source {
			s, err := from.(source.Layers).OpenLayer(planes, o.Request)
			if err != nil {
				t.Fatal(err)
			}
			return s
		})
	}
	for i := range 3 * len(members) {
		planes := slices.Clone(members[i/3])
		first, err := from.Open(planes[0], o.Request)
		if err != nil {
			t.Fatal(err)
		}
		h := first.Describe()
		x, y, width, height := 0, 0, h.Width, h.Height
		if i%3 > 0 {
			x, y, planes = rng.IntN(width), rng.IntN(height), planes[rng.IntN(len(planes)):]
			width, height = 1+rng.IntN(width-x), 1+rng.IntN(height-y)
		}
		l, err := from.(source.Layers).OpenLayer(planes, o.Request)
		if err != nil {
			t.Fatal(err)
		}
		rowBytes, dst := width*h.PixelBytes(), make([][][]byte, len(planes))
		for k := range dst {
			if i%3 < 2 || rng.IntN(2) == 0 {
				dst[k] = slices.Collect(slices.Chunk(make([]byte, height*rowBytes), rowBytes))
			}
		}
		if err := l.Read(source.BoxAt(x, y, h.PixelBytes(), dst...)); err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		if all := int64(len(planes) * width * height); i%3 == 0 && l.Tally().Decoded != all {
			t.Errorf("%s: %d pixels were decoded of %d", name, l.Tally().Decoded, all)
		}
		want := make([]byte, rowBytes)
		for k, rows := range dst {
			for row, got := range rows {
				for n := range width * h.Channels {
					h.Type.Set(want, n, sample(planes[k], h.Step.Picked[n%h.Channels]-1, y+row, x+n/h.Channels))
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
			o := Options{
				Request:      Request{MaxPixels: 1 << 30, Bands: bands, Policy: samples.Policy{Depth: samples.KeepDepth}},
				StackOptions: StackOptions{Planes: AllPlanes},
			}
			from := sourceOf(t, s, name, o)
			checkLayers(t, name, from, o, cases[name].zarrSample)
			layered += min(1, len(from.Arranged().Layer))
		}
	}
	if n := s.open.Load(); n != 0 || layered < 10 {
		t.Errorf("%d files are still open, and %d Zarrs have layers", n, layered)
	}
}

// arrayFiles returns the same array of uint16 as a.npy and as the Zarr a, with one chunk.
func arrayFiles(axes string, sizes map[rune]int, fortran bool, sample func(plane, band, y, x int) float64) *linkedFiles {
	var shape []string
	count, fastest := 1, []rune(axes)
	for _, axis := range axes {
		shape, count = append(shape, fmt.Sprint(sizes[axis])), count*sizes[axis]
	}
	order, python := "F", "True"
	if !fortran {
		order, python = "C", "False"
		slices.Reverse(fastest)
	}
	depth := 1
	if strings.Contains(axes, "z") {
		depth = sizes['z']
	}
	var body []byte
	for i := range count {
		var at ['z' + 1]int
		for _, axis := range fastest {
			at[axis], i = i%sizes[axis], i/sizes[axis]
		}
		body = binary.LittleEndian.AppendUint16(body, uint16(sample(at['t']*depth+at['z'], at['c'], at['y'], at['x'])))
	}
	list := strings.Join(shape, ", ")
	s := plainZarr(fmt.Sprintf(`"shape": [%s], "chunks": [%[1]s], "dtype": "<u2", "order": %q`, list, order))
	s.files["a/0"+strings.Repeat(".0", len(axes)-1)] = body
	head := fmt.Sprintf("{'descr': '<u2', 'fortran_order': %s, 'shape': (%s), }\n", python, list)
	s.files["a.npy"] = slices.Concat([]byte(npy.Magic+"\x01\x00"), []byte{byte(len(head)), 0}, []byte(head), body)
	return s
}

// Any order of axes gives the same planes, alone and in layers.
func TestAxesOfArrays(t *testing.T) {
	t.Parallel()
	sample := func(plane, band, y, x int) float64 { return float64(uint16(plane*4001 + band*997 + y*31 + x)) }
	rng := rand.New(rand.NewPCG(5, 6))
	for i := range 80 {
		letters := []byte([]string{"yx", "cyx", "zyx", "zcyx", "tzyx", "tczyx"}[i%6])
		rng.Shuffle(len(letters), func(a, b int) { letters[a], letters[b] = letters[b], letters[a] })
		axes, sizes := string(letters), map[rune]int{'t': 2, 'c': 1 + rng.IntN(3), 'z': 1 + rng.IntN(4), 'y': 1 + rng.IntN(6), 'x': 1 + rng.IntN(7)}
		if i == 0 { // a .npy of several chunks
			axes, sizes = "yxz", map[rune]int{'y': 301, 'x': 600, 'z': 3}
		}
		s := arrayFiles(axes, sizes, i%12 >= 6, sample)
		for _, name := range []string{"a.npy", "a"} {
			o, title := Options{Request: Request{MaxPixels: 1 << 30, Axes: axes, Policy: samples.Policy{Depth: samples.KeepDepth}}}, fmt.Sprint(name, " ", axes, " ", i)
			from := sourceOf(t, s, name, o)
			checkLayers(t, title, from, o, sample)
			o.Page = 1 + rng.IntN(from.Arranged().Count)
			in, got, err := s.read(name, o)
			if err != nil || in.Width != sizes['x'] || in.Height != sizes['y'] {
				t.Fatalf("%s: %d×%d, %v", title, in.Width, in.Height, err)
			}
			for k := range len(got) / 2 {
				if in.Type.At(got, k) != sample(o.Page-1, k%in.Channels, k/in.Channels/in.Width, k/in.Channels%in.Width) {
					t.Fatalf("%s: sample %d of page %d is wrong", title, k, o.Page)
				}
			}
		}
	}
}

func TestMessagesAboutAxes(t *testing.T) {
	t.Parallel()
	zero := func(_, _, _, _ int) float64 { return 0 }
	for _, c := range []struct {
		shape      []int
		axes, want string
	}{
		{[]int{3, 40, 60}, "", "axes=cyx"}, {[]int{5, 30, 40}, "", "axes=zyx"}, {[]int{30, 16, 16}, "", "axes=zyx"}, {[]int{2, 1025, 1025}, "", "axes=cyx"},
		{[]int{20, 30, 224}, "", ""}, {[]int{2, 30, 3}, "", ""}, {[]int{1, 30, 40}, "", ""}, {[]int{3, 40, 60}, "cyx", ""},
		{[]int{2, 3, 5, 6}, "", "option axes"}, {[]int{2, 3, 5, 6, 7}, "zyx", "(2, 3, 5, 6, 7)"},
	} {
		names, sizes := "tczyx"[:len(c.shape)], make(map[rune]int)
		for i, axis := range names {
			sizes[axis] = c.shape[i]
		}
		in, _, err := arrayFiles(names, sizes, false, zero).read("a.npy", Options{Request: Request{Axes: c.axes}})
		if err != nil {
			in.Notices = notice.Plain(err.Error())
		}
		if got := strings.Join(in.Notices.Lines(), ""); !strings.Contains(got, c.want) || c.want == "" && got != "" {
			t.Errorf("%v as %q: %q", c.shape, c.axes, got)
		}
	}
	s, _ := goldenZarrs(t)
	for axes, agrees := range map[string]bool{"tczyx": true, "zctyx": false, "zyx": false} {
		if _, _, err := s.read("ome4", Options{Request: Request{Axes: axes}, Page: 1}); agrees != (err == nil) {
			t.Errorf("an OME-Zarr as %s: %v", axes, err)
		}
	}
}

// plateFiles returns a plate of Zarr 2 or 3 whose fields are copies of an image of goldenZarrs.
func plateFiles(golden *linkedFiles, image string) *linkedFiles {
	s := &linkedFiles{files: make(map[string][]byte)}
	for folder, attributes := range map[string]string{
		"p": `{"plate": {"wells": [{"path": "A/1"}, {"path": "B/2"}]}, "bioformats2raw.layout": 3}`, "p/A/1": `{"well": {"images": [{"path": "0"}, {"path": "1"}]}}`,
		"p/B/2": `{"well": {"images": [{"path": "f"}]}}`, "s": `{"bioformats2raw.layout": 3}`,
	} {
		if image == "ome4" {
			s.files[folder+"/.zattrs"] = []byte(attributes)
		} else {
			s.files[folder+"/zarr.json"] = fmt.Appendf(nil, `{"zarr_format": 3, "node_type": "group", "attributes": {"ome": %s}}`, attributes)
		}
	}
	for name, file := range golden.files {
		if rest, ok := strings.CutPrefix(name, image+"/"); ok {
			for _, folder := range []string{"p/A/1/0/", "p/A/1/1/", "p/B/2/f/", "s/0/", "s/1/", "s/2/", "s/3/"} {
				s.files[folder+rest] = file
			}
		}
	}
	return s
}

func TestSeriesOfZarrs(t *testing.T) {
	t.Parallel()
	golden, cases := goldenZarrs(t)
	for _, image := range []string{"ome4", "ome5"} {
		s, pages := plateFiles(golden, image), cases[image].size("t")*cases[image].size("z")
		for name, want := range map[string]string{"p": "A/1/0,A/1/1,B/2/f, in ,A,A/1,B,B/2,", "p/A/1": "0,1, in ,", "s": ",,,, in "} {
			o := Options{Request: Request{MaxPixels: 1 << 30, Policy: samples.Policy{Depth: samples.KeepDepth}}, StackOptions: StackOptions{Planes: MainPlanes}}
			a, got := sourceOf(t, s, name, o).Arranged(), ""
			for _, series := range a.Series {
				got += series.Path + ","
			}
			got += " in "
			for _, group := range a.Groups {
				got += group.Path + ","
			}
			if got != want || a.Count != pages*len(a.Series) || a.Series[1].Plane(1) != pages+1 {
				t.Errorf("%s of %s: %d planes, %s", name, image, a.Count, got)
			}
			o.Known = &StackInfo{Arrangement: a}
			s.opened.Store(0)
			known := sourceOf(t, s, name, o)
			if s.opened.Load() > 0 || !reflect.DeepEqual(known.Arranged().Layer, a.Layer) || !bytes.Equal(known.Arranged().Index, a.Index) {
				t.Errorf("%s of %s differs with its index, or opens %d files", name, image, s.opened.Load())
			}
			checkLayers(t, name, known, o, func(plane, band, y, x int) float64 { return cases[image].zarrSample(plane%pages, band, y, x) })
			if d, err := Describe(s.root(name), name); err != nil || d.Pages != pages || !strings.Contains(d.Kind, fmt.Sprint(" ", len(a.Series))) {
				t.Errorf("%s of %s: described as %+v, %v", name, image, d, err)
			}
		}
	}
}

func TestRefusedPlates(t *testing.T) {
	t.Parallel()
	golden, _ := goldenZarrs(t)
	for fields, want := range map[string]string{`"../1/0"`: "", `"/0"`: "", `"."`: "", `"0"}, {"path": "./0"`: "of its own", `"0"}, {"path": "0/0"`: "0/0", `"gone"`: "A/1/gone"} {
		s := plateFiles(golden, "ome4")
		s.files["p/A/1/.zattrs"] = fmt.Appendf(nil, `{"well": {"images": [{"path": %s}]}}`, fields)
		if _, _, err := s.read("p", Options{StackOptions: StackOptions{Planes: MainPlanes}}); err == nil || !strings.Contains(err.Error(), cmp.Or(want, fields)) {
			t.Errorf("%s: %v", fields, err)
		}
	}
}

// FuzzPlate replaces the attributes of a plate or of a well.
func FuzzPlate(f *testing.F) {
	golden, _ := goldenZarrs(f)
	whole, names := plateFiles(golden, "ome4"), []string{"p/.zattrs", "p/A/1/.zattrs"}
	for i, name := range names {
		f.Add(uint8(i), whole.files[name])
	}
	f.Fuzz(func(t *testing.T, i uint8, content []byte) {
		s := &linkedFiles{files: maps.Clone(whole.files)}
		s.files[names[i%2]] = content
		if _, _, err := s.read("p", Options{Request: Request{MaxPixels: 1 << 12}, StackOptions: StackOptions{Planes: MainPlanes}}); err != nil && strings.Contains(err.Error(), "runtime error") {
			t.Error(err)
		}
	})
}
