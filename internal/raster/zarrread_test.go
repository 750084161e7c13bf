package raster

import (
	"archive/tar"
	"bytes"
	"cmp"
	"compress/gzip"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"math"
	"math/rand/v2"
	"os"
	"reflect"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"halorun/internal/metadata"
	"halorun/internal/raster/source"
	"halorun/internal/samples"
	"halorun/internal/storage"
	"halorun/kernels/dtype"
)

// linkedFiles is a store that counts what is read.
type linkedFiles struct {
	storage.Store
	files               map[string][]byte
	opened, open, bytes atomic.Int64
}

type linkedFile struct {
	from *linkedFiles
	name string
}

func (s *linkedFiles) Open(_ context.Context, name string) (storage.Object, error) {
	if _, ok := s.files[name]; !ok {
		return nil, &fs.PathError{Op: "open", Path: name, Err: fs.ErrNotExist}
	}
	s.opened.Add(1)
	s.open.Add(1)
	return linkedFile{s, name}, nil
}

func (f linkedFile) Stat(context.Context) (storage.Info, error) {
	return storage.Info{Name: f.name, Size: int64(len(f.from.files[f.name]))}, nil
}

func (f linkedFile) ReadAt(_ context.Context, at int64, bufs ...[]byte) (all int, _ error) {
	for _, b := range bufs {
		f.from.bytes.Add(int64(len(b)))
		n, err := bytes.NewReader(f.from.files[f.name]).ReadAt(b, at+int64(all))
		all += n
		if err != nil {
			return all, err
		}
	}
	return all, nil
}

func (f linkedFile) Close() error {
	f.from.open.Add(-1)
	return nil
}

// root returns a file, or the one that describes a Zarr.
func (s *linkedFiles) root(name string) storage.File {
	for _, end := range []string{"", "/zarr.json", "/.zarray", "/.zattrs", "/.zgroup"} {
		if _, ok := s.files[name+end]; ok {
			return storage.File{Context: context.Background(), Object: storage.Linked(linkedFile{s, name + end}, s, name+end)}
		}
	}
	panic(name)
}

// read returns all samples of an image. Its depth is kept.
func (s *linkedFiles) read(name string, o Options) (Info, []byte, error) {
	o.MaxPixels, o.Policy.Depth = cmp.Or(o.MaxPixels, 1<<24), samples.KeepDepth
	r, err := Open(s.root(name), name, o)
	if err != nil {
		return Info{}, nil, err
	}
	in := r.Info()
	all := make([]byte, in.Width*in.Height*in.PixelBytes())
	return in, all, r.ReadRows(0, slices.Collect(slices.Chunk(all, in.Width*in.PixelBytes())))
}

type zarrCase struct {
	Sizes map[string]int
	Type  string
}

func (c zarrCase) size(axis string) int { return max(1, c.Sizes[axis]) }

// zarrSample is what testdata/make_zarrs.py writes.
func (c zarrCase) zarrSample(page, band, y, x int) float64 {
	v := (page*11 + band*29 + y*3 + x/2) % 101
	if 2*y < c.size("y") && 2*x < c.size("x") {
		v = 7
	}
	if c.Type == "bool" {
		v = v % 2 * 255
	}
	return float64(v)
}

// goldenZarrs reads the files of make_zarrs.py. HALORUN_TEST_ZARRS may name a larger set.
func goldenZarrs(t testing.TB) (s *linkedFiles, cases map[string]zarrCase) {
	t.Helper()
	packed, err := os.ReadFile(cmp.Or(os.Getenv("HALORUN_TEST_ZARRS"), "testdata/zarrs.tar.gz"))
	if err != nil {
		t.Fatal(err)
	}
	z, err := gzip.NewReader(bytes.NewReader(packed))
	if err != nil {
		t.Fatal(err)
	}
	s = &linkedFiles{files: make(map[string][]byte)}
	for archive := tar.NewReader(z); err == nil; {
		var h *tar.Header
		if h, err = archive.Next(); err == nil {
			s.files[h.Name], err = io.ReadAll(archive)
		}
	}
	if err := json.Unmarshal(s.files["cases.json"], &cases); err != nil {
		t.Fatal(err)
	}
	return s, cases
}

// Any area of any bands of any page has the samples that other programs have written, with any memory.
func TestZarrsOfOtherPrograms(t *testing.T) {
	t.Parallel()
	s, cases := goldenZarrs(t)
	rng := rand.New(rand.NewPCG(1, 2))
	for _, name := range slices.Sorted(maps.Keys(cases)) {
		c := cases[name]
		pages, err := Pages(s.root(name), 0)
		if pages != c.size("t")*c.size("z") {
			t.Errorf("%s: %d pages, %v", name, pages, err)
		}
		for i := range 3 * pages {
			o := Options{Request: Request{MaxPixels: 1 << 30, Policy: samples.Policy{Depth: samples.KeepDepth}}, Page: i/3 + 1}
			bands, x, y, width, height := rng.Perm(c.size("c")), 0, 0, c.size("x"), c.size("y")
			slices.Sort(bands)
			if i%3 > 0 {
				x, y, bands = rng.IntN(width), rng.IntN(height), rng.Perm(len(bands))[rng.IntN(len(bands)):]
				width, height = 1+rng.IntN(width-x), 1+rng.IntN(height-y)
				for _, b := range bands {
					o.Bands = append(o.Bands, b+1)
				}
			}
			if i%3 == 2 { // no chunk is kept
				o.Memory, o.Spare = 4, 1<<30
			}
			r, err := Open(s.root(name), name, o)
			if err != nil {
				t.Fatal(err)
			}
			in := r.Info()
			got, want := make([]byte, width*height*in.PixelBytes()), make([]byte, width*height*in.PixelBytes())
			for k := range width * height * len(bands) {
				in.Type.Set(want, k, c.zarrSample(i/3, bands[k%len(bands)], y+k/len(bands)/width, x+k/len(bands)%width))
			}
			if err := r.ReadPart(x, y, slices.Collect(slices.Chunk(got, width*in.PixelBytes()))); err != nil || !bytes.Equal(got, want) {
				t.Errorf("%s: page %d, bands %v, %d×%d at %d,%d: wrong samples, %v", name, o.Page, o.Bands, width, height, x, y, err)
				break
			}
		}
	}
	if n := s.open.Load(); n != 0 {
		t.Errorf("%d files are still open", n)
	}
}

// A truncated chunk or shard is an error that names it, or changes no sample.
func TestTruncatedZarrs(t *testing.T) {
	t.Parallel()
	s, cases := goldenZarrs(t)
	names := slices.Sorted(maps.Keys(s.files))
	for name, c := range cases {
		var file string
		for _, n := range names {
			if strings.HasPrefix(n, name+"/") && !strings.Contains(n, "z") && (file == "" || name[0] == 'a') {
				file = n
			}
		}
		whole := s.files[file]
		for _, n := range []int{0, len(whole) / 2, len(whole) - 1} {
			failed := false
			for page := range c.size("t") * c.size("z") {
				s.files[file] = whole[:n]
				_, _, err := s.read(name, Options{Page: page + 1})
				failed = failed || err != nil
				if err != nil && !strings.Contains(err.Error(), strings.TrimPrefix(file, name+"/")) {
					t.Errorf("%s: the error does not name it: %v", file, err)
				}
			}
			if !failed {
				t.Errorf("%s was read with %d of %d bytes", file, n, len(whole))
			}
		}
	}
}

func TestZarrLevelsAndMetadata(t *testing.T) {
	t.Parallel()
	s, cases := goldenZarrs(t)
	for name, file := range maps.Clone(s.files) {
		if rest, ok := strings.CutPrefix(name, "ome4/"); ok {
			s.files["series/0/"+rest] = file
		}
	}
	s.files["series/.zattrs"] = []byte(`{"bioformats2raw.layout": 3}`)
	c := cases["ome4"]
	for _, name := range []string{"ome4", "ome5", "series"} {
		in, got, err := s.read(name, Options{Request: Request{Copy: source.Copy{Level: 1}}, Page: 5})
		if err != nil || in.Width != 9 || in.Height != 6 || in.Type.At(got, 2*(5*9+8)+1) != c.zarrSample(4, 1, 10, 16) {
			t.Fatalf("%s: level 1 is wrong: %v", name, err)
		}
		out := Output{
			Image:  metadata.Image{Width: in.Width, Height: in.Height, Channels: in.Channels, Type: in.Type},
			Format: "ome-zarr",
		}
		out.Carry(in, metadata.Identity, false)
		window := [2]float64{3, 90}
		if want := (metadata.Axes{
			X: metadata.Axis{Step: 1, Origin: 20, Unit: "µm"}, Y: metadata.Axis{Step: 0.5, Origin: 10, Unit: "µm"},
			Z: metadata.Axis{Step: 2, Origin: 7, Unit: "µm"}, T: metadata.Axis{Step: 30, Origin: 30, Unit: "s"},
			Channels: []metadata.Channel{{Name: "DAPI & more", Colour: "0000FF", Window: window}, {Name: "GFP", Colour: "00FF00", Window: window}},
		}); !reflect.DeepEqual(*out.Meta.Axes, want) {
			t.Errorf("%s: axes %+v, want %+v", name, *out.Meta.Axes, want)
		}
		d, err := Describe(s.root(name), name)
		if err != nil || d.Pages != 6 || len(d.Axes) != 2 || len(d.Levels) != 2 || d.Bands != 2 || d.Image.PixelSize() == nil || d.Image.PixelSize().Y != 0.25 {
			t.Errorf("%s: described as %+v, %v", name, d, err)
		}
		if _, _, err := s.read(name, Options{}); !errors.As(err, new(*PagesError)) {
			t.Errorf("%s without a page: %v", name, err)
		}
	}
}

// A projection decodes each chunk once, although the chunks have several of its planes.
func TestZarrProjection(t *testing.T) {
	t.Parallel()
	s, cases := goldenZarrs(t)
	r, err := Open(s.root("ome5"), "", Options{Request: Request{MaxPixels: 1 << 20, Project: "max"}, Page: 2})
	if err != nil {
		t.Fatal(err)
	}
	var stored int64
	for name, file := range s.files {
		if strings.HasPrefix(name, "ome5/") && strings.Contains(name, "0/c/1/") {
			stored += int64(len(file))
		}
	}
	c, got := cases["ome5"], make([]byte, 12*18*4)
	s.bytes.Store(0)
	if err := r.ReadRows(0, slices.Collect(slices.Chunk(got, 18*4))); err != nil || s.bytes.Load() != stored {
		t.Errorf("%d bytes were read of %d: %v", s.bytes.Load(), stored, err)
	}
	for i, v := range dtype.View[uint16](got) {
		at := func(page int) float64 { return c.zarrSample(page, i%2, i/36, i/2%18) }
		if float64(v) != max(at(3), at(4), at(5)) {
			t.Fatalf("sample %d is %d", i, v)
		}
	}
}

// plainZarr returns an array of Zarr 2 without chunks. Later fields replace the usual ones.
func plainZarr(fields string) *linkedFiles {
	text := `{"zarr_format": 2, "shape": [5, 6], "chunks": [5, 6], "dtype": "|u1", "order": "C", "fill_value": 0, ` + fields + "}"
	return &linkedFiles{files: map[string][]byte{"a/.zarray": []byte(text)}}
}

func TestZarrShapesWithoutNames(t *testing.T) {
	t.Parallel()
	for shape, want := range map[string][4]int{ // pages, height, width, bands
		"20,30": {1, 20, 30, 1}, "20,30,3": {1, 20, 30, 3}, "20,30,8": {1, 20, 30, 8}, "3,20,30": {1, 20, 30, 3}, "1,20,30": {1, 20, 30, 1},
		"1,20,3": {1, 1, 20, 3}, "9,20,30": {9, 20, 30, 1}, "50,20,20": {50, 20, 20, 1}, "9,20,30,3": {9, 20, 30, 3}, "9,2,20,30": {9, 20, 30, 2},
		"2,6,3,20,30": {6, 20, 30, 6},
	} {
		d, err := Describe(plainZarr(fmt.Sprintf(`"shape": [%s], "chunks": [%[1]s]`, shape)).root("a"), "")
		if err != nil || [4]int{d.Pages, d.Height, d.Width, d.Bands} != want {
			t.Errorf("%s: %+v, %v", shape, d, err)
		}
	}
}

func TestZarrFillValues(t *testing.T) {
	t.Parallel()
	for fields, want := range map[string]float64{
		`"<f2", "fill_value": -1.5`: -1.5, `">f2", "fill_value": 6e-8`: 1. / (1 << 24), `"<f2", "fill_value": "Infinity"`: math.Inf(1),
		`">f4", "fill_value": NaN`: math.NaN(), `"<f8", "fill_value": "-Infinity"`: math.Inf(-1), `"<f4", "fill_value": "0x40000000"`: 2,
		`">i2", "fill_value": -9999.0`: -9999, `"<u8", "fill_value": 18446744073709551615`: math.MaxUint64, `"<u2", "fill_value": null`: 0,
	} {
		in, got, err := plainZarr(`"dtype": `+fields).read("a", Options{})
		if err != nil || cmp.Compare(in.Type.At(got, 29), want) != 0 {
			t.Errorf("%s: % x, %v", fields, got, err)
		}
	}
}

// Each error names what is wrong, and no file outside the Zarr is opened.
func TestRefusedZarrs(t *testing.T) {
	t.Parallel()
	group := func(attributes string) *linkedFiles {
		s := plainZarr(`"filters": null`)
		s.files = map[string][]byte{"a/.zattrs": []byte(attributes), "a/../b/.zarray": s.files["a/.zarray"], "/b/.zarray": s.files["a/.zarray"]}
		return s
	}
	for fact, s := range map[string]*linkedFiles{
		"bz2":         plainZarr(`"compressor": {"id": "bz2"}`),
		"delta":       plainZarr(`"filters": [{"id": "delta"}]`),
		"<c8":         plainZarr(`"dtype": "<c8"`),
		"300":         plainZarr(`"fill_value": 300`),
		"(0, 6)":      plainZarr(`"chunks": [0, 6]`),
		"(5)":         plainZarr(`"shape": [5]`),
		"/../":        plainZarr(`"dimension_separator": "/../"`),
		"memory":      plainZarr(`"chunks": [1000000, 1000000], "compressor": {"id": "zstd"}`),
		"../b":        group(`{"multiscales": [{"datasets": [{"path": "../b"}]}]}`),
		"/b":          group(`{"multiscales": [{"datasets": [{"path": "/b"}]}]}`),
		"s0":          group(`{"multiscales": [{"datasets": [{"path": "s0"}]}]}`),
		"0.9":         group(`{"multiscales": [{"version": "0.9", "datasets": [{"path": "0"}]}]}`),
		"B/3/0":       group(`{"plate": {"wells": [{"path": "B/3"}]}}`),
		"multiscales": group(`{}`),
	} {
		_, _, err := s.read("a", Options{Request: Request{Limits: source.Limits{Memory: 1 << 28}}})
		if err == nil || !strings.Contains(err.Error(), fact) || s.opened.Load() > 1 {
			t.Errorf("%s: %v, after opening %d files", fact, err, s.opened.Load())
		}
	}
}

// writtenFiles returns the files of an Output with random samples, in the folder "a".
func writtenFiles(t *testing.T, o Output) (*linkedFiles, []byte) {
	t.Helper()
	s, all := &linkedFiles{files: make(map[string][]byte)}, make([]byte, o.Width*o.Height*o.Channels*o.Type.Bytes())
	_, _ = rand.NewChaCha8([32]byte{}).Read(all) // it cannot fail
	for name, file := range filesIn(t, draftOf(t, o, slices.Collect(slices.Chunk(all, len(all)/o.Height)))) {
		s.files["a/"+strings.Replace(name, "files/", "picture_files/", 1)] = file
	}
	return s, all
}

func TestZarrRoundTrip(t *testing.T) {
	t.Parallel()
	for i, o := range []Output{
		{Image: metadata.Image{Channels: 3}}, {Image: metadata.Image{Channels: 4, Alpha: true}}, {Image: metadata.Image{Channels: 2, Alpha: true, Type: dtype.Uint16}}, {Image: metadata.Image{Channels: 4, Type: dtype.Int64}},
		{Image: metadata.Image{Channels: 1, Nodata: "0"}}, {Image: metadata.Image{Channels: 2, Type: dtype.Int16, Nodata: "-9999"}},
	} {
		o.Format, o.Width, o.Height, o.Block = []string{"ome-zarr", "ome-zarr-0.4"}[i%2], 37, 21, 16
		s, want := writtenFiles(t, o)
		in, got, err := s.read("a", Options{Request: Request{Alpha: AlphaKeep, Nodata: NodataFile}})
		if err != nil || !bytes.Equal(got, want) || in.Alpha != o.Alpha || in.Nodata != o.Nodata || in.Type != o.Type || i < 3 && in.Meta.EXIF != nil {
			t.Errorf("case %d was read as %+v, %v", i, in, err)
		}
	}
}

// FuzzZarr replaces one file of a Zarr.
func FuzzZarr(f *testing.F) {
	golden, _ := goldenZarrs(f)
	names := slices.Sorted(maps.Keys(golden.files))
	for i := 0; i < len(names); i += 7 {
		f.Add(uint16(i), golden.files[names[i]])
	}
	f.Fuzz(func(t *testing.T, i uint16, content []byte) {
		file := names[int(i)%len(names)]
		s := &linkedFiles{files: maps.Clone(golden.files)}
		s.files[file] = content
		name, _, _ := strings.Cut(file, "/")
		if _, _, err := s.read(name, Options{Request: Request{Bands: []int{1}, MaxPixels: 1 << 12, Limits: source.Limits{Memory: 1 << 22}}, Page: 1}); err != nil && strings.Contains(err.Error(), "runtime error") {
			t.Error(err)
		}
	})
}
