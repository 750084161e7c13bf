package recipe_test

import (
	"bytes"
	"context"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"halorun/internal/metadata"
	"halorun/internal/raster"
	"halorun/internal/recipe"
	"halorun/internal/recipe/compute"
	"halorun/internal/storage"
	"halorun/internal/storage/local"
	"halorun/internal/testutil/testsample"
	"halorun/kernels/dtype"
)

// folderWriter writes an image that consists of files.
type folderWriter struct {
	storage.Writer
	root string
}

func (w folderWriter) Put(_ context.Context, name string, content []byte) error {
	name = filepath.Join(w.root, name)
	if err := os.MkdirAll(filepath.Dir(name), 0o777); err != nil {
		return err
	}
	return os.WriteFile(name, content, 0o666)
}

func (w folderWriter) Get(_ context.Context, name string) ([]byte, error) {
	return os.ReadFile(filepath.Join(w.root, name))
}

// write stores the rows that fill gives as an image, and returns its path.
func write(t *testing.T, o raster.Output, fill func(put func(int, [][]byte) error) error) string {
	path := filepath.Join(t.TempDir(), "picture"+raster.Named(o.Format).Extensions[0])
	var to storage.Writer = folderWriter{root: path}
	if !raster.Named(o.Format).Folder {
		must(t, os.WriteFile(path, nil, 0o666))
		file, err := local.Store{}.Write(t.Context(), path)
		must(t, err)
		defer file.Close()
		to = file
	}
	w := raster.NewWriter(t.Context(), to, o, false)
	must(t, w.Begin())
	must(t, fill(w.WriteRows))
	must(t, w.Finish())
	return path
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// keepingAll opens an image for a job. The error is that of Describe. OME calls all bands channels,
// so RGB with other names stays RGB there only with channels=colours.
func keepingAll(t *testing.T, path, format string, ops ...string) (*recipe.Image, *raster.Reader, error) {
	r := recipe.Recipe{Ops: ops, Format: format, ChannelsAreColours: true, Read: raster.Options{Request: raster.Request{MaxPixels: 1 << 20}}}
	f, err := local.OpenInput(t.Context(), path)
	must(t, err)
	in, err := raster.Open(f, path, r.Reading())
	must(t, err)
	t.Cleanup(func() { in.Close() })
	p, err := recipe.Request{Recipe: r}.Describe(in.Info(), in.Reading())
	return p, in, err
}

// converted returns the result of a job and its notices, or "" if the format cannot hold the samples.
func converted(t *testing.T, path, format string, ops ...string) (result, notices string) {
	p, in, err := keepingAll(t, path, format, ops...)
	if err != nil && strings.Contains(err.Error(), "cannot hold") {
		return "", ""
	}
	must(t, err)
	result = write(t, p.OutputFrom(in), func(put func(int, [][]byte) error) error { return compute.All(t.Context(), p, in, put) })
	return result, strings.Join(p.Input.Notices.Lines(), "\n")
}

// A part of an image is the same in two files, unless a notice names it.
type part struct {
	notice string
	steers bool // without it, operations give other samples
	of     func(raster.Info) any
}

func eachBand(of func(metadata.Meaning) any) func(raster.Info) any {
	return func(in raster.Info) any {
		var all []any
		for _, b := range in.Bands {
			if b != (metadata.Meaning{}) && of(b) != of(metadata.Meaning{}) {
				all = append(all, of(b))
			}
		}
		return all
	}
}

var parts = map[string]part{
	"alpha":  {"alpha", true, func(in raster.Info) any { return in.Alpha }},
	"nodata": {"missing", true, func(in raster.Info) any { return in.Nodata }},
	"kind":   {"labels|names|alpha", true, func(in raster.Info) any { return max(in.Kind, metadata.Channels) }},
	"names":  {"names", false, eachBand(func(b metadata.Meaning) any { return b.Name })},
	"scale":  {"scale", false, eachBand(func(b metadata.Meaning) any { return [2]float64{b.Scale, b.Offset} })},
	"place": {"GeoTIFF|CRS", false, func(in raster.Info) any {
		if m := in.Georeferencing(); m != nil && m.Transform != nil {
			return fmt.Sprintf("%s %.9g", m.CRS, m.Transform)
		}
		return nil
	}},
}

// compare fails if two images differ in what the notices do not name. It reports whether operations treat both alike.
func compare(t *testing.T, got, want, notices string) (alike bool) {
	t.Helper()
	var infos [2]raster.Info
	var samples [2]bytes.Buffer
	for i, path := range []string{got, want} {
		p, in, err := keepingAll(t, path, "raw")
		must(t, err)
		infos[i] = in.Info()
		must(t, compute.All(t.Context(), p, in, func(_ int, rows [][]byte) error {
			samples[i].Write(bytes.Join(rows, nil))
			return nil
		}))
	}
	if infos[0].Type != infos[1].Type || !bytes.Equal(samples[0].Bytes(), samples[1].Bytes()) {
		t.Errorf("other samples, of type %v instead of %v; notices: %s", infos[0].Type, infos[1].Type, notices)
	}
	alike = true
	for name, p := range parts {
		a, b := fmt.Sprint(p.of(infos[0])), fmt.Sprint(p.of(infos[1]))
		alike = alike && (a == b || !p.steers)
		if name == "nodata" && b == "nan" && strings.HasSuffix(got, ".npy") { // NaN needs no mark
			continue
		}
		if a != b && !regexp.MustCompile(p.notice).MatchString(notices) {
			t.Errorf("%s: %s instead of %s; notices: %s", name, a, b, notices)
		}
	}
	return alike
}

// randomImage writes an image of a kind, and returns operations that suit it.
func randomImage(t *testing.T, rng *rand.Rand, kind metadata.Kind) (path string, ops []string) {
	pick := func(n int) bool { return rng.IntN(n) == 0 }
	o := raster.Output{Image: metadata.Image{Width: 20 + rng.IntN(20), Height: 20 + rng.IntN(20), Channels: 1}, Format: "tiff"}
	o.Type = []dtype.Type{dtype.Uint8, dtype.Uint16, dtype.Int16, dtype.Float32}[rng.IntN(4)]
	ops = []string{"blur:size=3", "resize:width=60%", "otsu", "sobel", "crop:x=3,y=2", "flip", "calc:expr=b1*2"}
	var g metadata.GDAL
	switch kind {
	case metadata.Colours:
		o.Type, o.Channels = []dtype.Type{dtype.Uint8, dtype.Uint16}[rng.IntN(2)], 1+2*rng.IntN(2)
		if o.Alpha = pick(3); o.Alpha {
			o.Channels++
		} else if o.Channels == 3 && pick(2) { // GDAL's names do not make them measurements
			g.Bands = []metadata.GDALBand{{Description: "B4", Scale: 1}, {Description: "B8", Scale: 1}, {Description: "B11", Scale: 1}}
		}
	case metadata.Measurements:
		o.Channels, o.NotRGB = 2+rng.IntN(4), true
		for i := range o.Channels {
			g.Bands = append(g.Bands, metadata.GDALBand{Description: fmt.Sprintf(`<B&%d "µ">`, i), Scale: 1})
		}
		if o.Channels == 3 {
			o.Format, o.Meta.Axes, g.Bands = "ome-zarr", new(metadata.Axes), nil
			o.Meta.Axes.Channels = []metadata.Channel{{Name: "DAPI"}, {Name: "CD3"}, {Name: "CD8"}}
		} else if pick(2) {
			g.Bands[1].Scale, g.Bands[1].Offset = 1e-4, -0.1
		}
	case metadata.Labels:
		o.Type = []dtype.Type{dtype.Uint8, dtype.Uint16, dtype.Uint32}[rng.IntN(3)]
		g.Bands = []metadata.GDALBand{{Scale: 1, Items: [][2]string{{"LAYER_TYPE", "thematic"}}}}
		ops = []string{"resize:width=60%", "crop:x=3,y=2", "flip"}
	}
	if pick(2) && o.Format == "tiff" {
		g.SRS, g.Transform = `PROJCS["UTM",UNIT["metre",1,AUTHORITY["EPSG","9001"]],AUTHORITY["EPSG","32633"]]`, []float64{4e5, 10, 0, 5e6, 0, -10}
	}
	if pick(2) && !o.Alpha {
		o.Nodata = dtype.NodataOf(float64(7 * rng.IntN(2)))
	}
	o.Meta.Geo, _ = g.Tags()
	samples := make([]byte, o.Width*o.Height*o.PixelBytes())
	for i := range len(samples) / o.Type.Bytes() {
		o.Type.Set(samples, i, float64(7*rng.IntN(30)))
	}
	path = write(t, o, func(put func(int, [][]byte) error) error {
		return put(0, slices.Collect(slices.Chunk(samples, o.Width*o.PixelBytes())))
	})
	return path, ops
}

// The same image gives the same result in every container, and a notice names what one cannot hold.
func TestAnyContainerIsLikeAnyOther(t *testing.T) {
	formats := []string{"tiff", "cog", "ome-tiff", "ome-zarr", "ome-zarr-0.4", "png", "pam", "npy"}
	const images = 24
	type route struct {
		seed     uint64
		from, to string
	}
	var routes []route
	for seed := range uint64(images) {
		for _, from := range formats {
			for _, to := range formats {
				routes = append(routes, route{seed, from, to})
			}
		}
	}
	routes = testsample.Cover(t, routes, func(r route) []string { return []string{fmt.Sprint(r.seed, r.from), r.from + " " + r.to} })
	for seed := range uint64(images) {
		rng := rand.New(rand.NewPCG(seed, 0))
		image, ops := randomImage(t, rng, metadata.Kind(seed%3))
		for _, from := range formats {
			t.Run(fmt.Sprint(seed, "/", from), func(t *testing.T) {
				stored, lost := converted(t, image, from)
				if stored == "" || !compare(t, stored, image, lost) {
					return
				}
				for _, to := range formats {
					op := ops[rng.IntN(len(ops))]
					if !slices.Contains(routes, route{seed, from, to}) {
						continue
					}
					t.Run(to+"/"+op, func(t *testing.T) {
						want, _ := converted(t, image, "tiff", op)
						if got, notices := converted(t, stored, to, op); got != "" {
							compare(t, got, want, lost+"\n"+notices)
						}
					})
				}
			})
		}
	}
}

// No operation sees what a mask hides, and the pixels stay missing.
func TestMaskedSamplesDoNotCount(t *testing.T) {
	const side = 24
	var paths []string
	for _, hidden := range []byte{0, 200} {
		samples := make([]byte, 2*side*side)
		for i := range side * side {
			if samples[2*i], samples[2*i+1] = byte(i%90), 255; i%side < 5 {
				samples[2*i], samples[2*i+1] = hidden, 0
			}
		}
		o := raster.Output{
			Image:  metadata.Image{Width: side, Height: side, Channels: 2, Alpha: true, Mask: metadata.MaskIsAlpha},
			Format: "tiff",
		}
		paths = append(paths, write(t, o, func(put func(int, [][]byte) error) error {
			return put(0, slices.Collect(slices.Chunk(samples, 2*side)))
		}))
	}
	for _, op := range []string{"blur:size=15", "otsu", "median", "sobel", "calc:expr=sqrt(b1-9)"} {
		a, _ := converted(t, paths[0], "tiff", op)
		b, _ := converted(t, paths[1], "tiff", op)
		compare(t, a, b, "")
		p, in, err := keepingAll(t, a, "raw", "calc:expr=b1")
		must(t, err)
		must(t, compute.All(t.Context(), p, in, func(_ int, rows [][]byte) error {
			if v := dtype.Float32.At(rows[0], 4); v == v {
				t.Errorf("%s: a masked pixel became %v", op, v)
			}
			return nil
		}))
	}
}

func TestPositionsThatAreNames(t *testing.T) {
	o := raster.Output{Image: metadata.Image{Width: 1, Height: 1, Channels: 4}, Format: "tiff"}
	o.Meta.Geo, _ = metadata.GDAL{Bands: []metadata.GDALBand{{Description: "B02", Scale: 1}, {Description: "SR_B8", Scale: 1}}}.Tags()
	path := write(t, o, func(put func(int, [][]byte) error) error { return put(0, [][]byte{{1, 2, 3, 4}}) })
	if _, notices := converted(t, path, "tiff", "calc:expr=B2"); !strings.Contains(notices, `band("B02")`) {
		t.Errorf("notices: %s", notices)
	}
	if _, notices := converted(t, path, "tiff", "calc:expr=b2-b1"); !strings.Contains(notices, `terms such as band("B02")`) {
		t.Errorf("notices: %s", notices)
	}
	if _, _, err := keepingAll(t, path, "tiff", "calc:expr=B8-B2"); err == nil || !strings.Contains(err.Error(), `band("SR_B8")-band("B02")`) {
		t.Errorf("error: %v", err)
	}
}

func TestTIFFLosesNothingByDefault(t *testing.T) {
	o := raster.Output{
		Image:  metadata.Image{Width: 1, Height: 1, Channels: 2, Type: dtype.Uint16, Alpha: true, Nodata: "5"},
		Format: "tiff",
	}
	path := write(t, o, func(put func(int, [][]byte) error) error { return put(0, [][]byte{{1, 2, 3, 4}}) })
	if _, notices := converted(t, path, "tiff", "blur"); notices != "" {
		t.Errorf("got the notices %s", notices)
	}
}
