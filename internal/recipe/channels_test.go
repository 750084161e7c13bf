package recipe_test

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"halorun/internal/metadata"
	"halorun/internal/raster"
	"halorun/internal/recipe"
	"halorun/internal/recipe/compute"
	"halorun/internal/storage/local"
	"halorun/internal/testutil/testsample"
)

const pageWidth, pageHeight = 20, 34

// pagesFile writes a TIFF of random grey pages, and returns its path and their samples.
func pagesFile(t *testing.T, description string, count int) (path string, pages [][]byte) {
	const size = pageWidth * pageHeight
	le, noise := binary.LittleEndian, rand.NewChaCha8([32]byte{byte(testsample.Seed(t))})
	b := append([]byte("II*\x00...."), description+strings.Repeat("\x00", 2-len(description)%2)...)
	for link := 4; len(pages) < count; b = le.AppendUint32(b, 0) {
		page := make([]byte, size)
		_, _ = noise.Read(page)
		tags := [][4]int{{256, 4, 1, pageWidth}, {257, 4, 1, pageHeight}, {258, 3, 1, 8}, {262, 3, 1, 1}, {273, 4, 1, len(b)}, {279, 4, 1, size}}
		if pages == nil {
			tags = slices.Insert(tags, 4, [4]int{270, 2, len(description) + 1, 8})
		}
		b, pages = append(b, page...), append(pages, page)
		le.PutUint32(b[link:], uint32(len(b)))
		b = le.AppendUint16(b, uint16(len(tags)))
		for _, tag := range tags {
			b = le.AppendUint32(le.AppendUint32(le.AppendUint32(b, uint32(tag[0]|tag[1]<<16)), uint32(tag[2])), uint32(tag[3]))
		}
		link = len(b)
	}
	path = filepath.Join(t.TempDir(), "in.tif")
	if err := os.WriteFile(path, b, 0o666); err != nil {
		t.Fatal(err)
	}
	return path, pages
}

func omeWith(order string, depth int, names ...string) string {
	text := fmt.Sprintf(`<OME><Image ID="Image:0"><Pixels ID="Pixels:0" DimensionOrder="%s" Type="uint8" SizeX="%d" SizeY="%d" SizeZ="%d" SizeC="%d" SizeT="1">`,
		order, pageWidth, pageHeight, depth, len(names))
	for i, name := range names {
		text += fmt.Sprintf(`<Channel ID="Channel:0:%d" Name="%s" SamplesPerPixel="1"/>`, i, name)
	}
	return text + "<TiffData/></Pixels></Image></OME>"
}

// openWith opens an image for settings of the form NAME=VALUE, separated by spaces.
func openWith(t *testing.T, path, settings string, ops ...string) (recipe.Recipe, *raster.Reader, error) {
	r := recipe.Recipe{Ops: ops, Format: "npy", Read: raster.Options{Request: raster.Request{MaxPixels: 1 << 20}}}
	for setting := range strings.FieldsSeq(settings) {
		name, value, _ := strings.Cut(setting, "=")
		if err := recipe.SettingNamed(name).Parse(&r, value); err != nil {
			t.Fatal(err)
		}
	}
	f, err := local.OpenInput(t.Context(), path)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { f.Close() })
	in, err := raster.Open(f, path, r.Reading())
	return r, in, err
}

// resultWith runs a job, and returns the path of its result.
func resultWith(t *testing.T, path, settings string) string {
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatalf("%s: %v", settings, err)
		}
	}
	r, in, err := openWith(t, path, settings)
	check(err)
	p, err := recipe.Request{Recipe: r}.Describe(in.Info(), in.Reading())
	check(err)
	result := filepath.Join(t.TempDir(), "out")
	check(os.WriteFile(result, nil, 0o666))
	file, err := local.Store{}.Write(t.Context(), result)
	check(err)
	defer file.Close()
	w := raster.NewWriter(t.Context(), file, p.OutputFrom(in), false)
	check(w.Begin())
	check(compute.All(t.Context(), p, in, w.WriteRows))
	check(w.Finish())
	return result
}

func TestChosenChannelsComeBackAsPages(t *testing.T) {
	const depth, channels = 2, 4
	names, chosen := []string{"DAPI", "CD3", "7", "CD8"}, []int{3, 0, 2}
	for _, c := range []struct {
		description, bands string
		page               func(z, c int) int
	}{
		{omeWith("XYCZT", depth, names...), `CD8,1,band("7")`, func(z, c int) int { return z*channels + c }},
		{omeWith("XYZCT", depth, names...), `4,dapi,3`, func(z, c int) int { return c*depth + z }},
		{"ImageJ=1.53\nimages=8\nchannels=4\nslices=2\nhyperstack=true\n", "4,1,3", func(z, c int) int { return z*channels + c }},
	} {
		path, pages := pagesFile(t, c.description, depth*channels)
		var want []byte
		for i := range depth * len(chosen) {
			want = append(want, pages[c.page(i/len(chosen), chosen[i%len(chosen)])]...)
		}
		for _, how := range []string{"format=tiff compression=none", "format=tiff compression=lzw", "format=tiff block=16 pyramid=true", "format=ome-tiff block=16"} {
			result := resultWith(t, path, how+" bands="+c.bands)
			var got []byte
			for page := range depth * len(chosen) {
				b, _ := os.ReadFile(resultWith(t, result, fmt.Sprintf("format=raw page=%d bands=%d", page/len(chosen)+1, page%len(chosen)+1)))
				got = append(got, b...)
			}
			_, in, err := openWith(t, result, "")
			if err != nil || !bytes.Equal(got, want) || in.Info().Channels != len(chosen) || in.Stack().Series[0].Z.Size != depth {
				t.Fatalf("%.20s, %s: the result has other planes: %v", c.description, how, err)
			}
			file, _ := os.ReadFile(result)
			switch got := in.Info().Image.Names(); {
			case strings.HasPrefix(c.description, "<") && !slices.Equal(got, []string{"CD8", "DAPI", "7"}):
				t.Errorf("%s: the names are %q", how, got)
			case c.bands == "4,1,3" && how == "format=tiff compression=none" && !(bytes.Contains(file, want) && in.Info().Meta.IsImageJ()):
				t.Error("ImageJ cannot read the result")
			}
		}
	}
}

func TestWhenChannelsAreBands(t *testing.T) {
	stains, _ := pagesFile(t, omeWith("XYCZT", 1, "DAPI", "CD3", "CD8", "CD3"), 4)
	colours, _ := pagesFile(t, omeWith("XYCZT", 1, "Blue", "green", "Red"), 3)
	for _, c := range []struct {
		path, settings string
		ops            []string
		bands          int
		kind           metadata.Kind
		refusal        string
	}{
		{path: stains, settings: "bands=2", bands: 1},
		{path: stains, bands: 4, kind: metadata.Measurements},
		{path: stains, settings: "bands=3,2,1", bands: 3, kind: metadata.Measurements},
		{path: stains, ops: []string{"calc:expr=b3"}, bands: 1, kind: metadata.Measurements},
		{path: stains, ops: []string{"blur", "calc:expr=b1/b2"}, bands: 4, kind: metadata.Measurements},
		{path: resultWith(t, stains, "format=cog bands=DAPI,2,3"), bands: 3, kind: metadata.Measurements},
		{path: colours, settings: "bands=red,green,blue", bands: 3},
		{path: stains, settings: "bands=CD4", refusal: `the names are "DAPI", "CD3", "CD8", "CD3"`},
		{path: stains, settings: "bands=CD3", refusal: "use 2 or 4"},
		{path: stains, settings: "page=2", refusal: "option bands chooses"},
	} {
		switch _, in, err := openWith(t, c.path, c.settings, c.ops...); {
		case err != nil && c.refusal != "" && strings.Contains(err.Error(), c.refusal):
		case err != nil:
			t.Errorf("%s %s: %v", c.settings, c.ops, err)
		case in.Info().Channels != c.bands || in.Info().Image.Kind != c.kind:
			t.Errorf("%s %s: %d bands of kind %d, want %d of kind %d", c.settings, c.ops, in.Info().Channels, in.Info().Image.Kind, c.bands, c.kind)
		}
	}
}

func FuzzBandsHaveOneSpelling(f *testing.F) {
	for _, s := range []string{"4,3,2", "DAPI, CD 3", `band("a,\"b"),band('8'),2`, `band("\x1b")`, `band("x"`, "band(", "1,,2", "0", "a(b"} {
		f.Add(s)
	}
	f.Fuzz(func(t *testing.T, s string) {
		var first, second raster.Options
		if first.SetBands(s) != nil {
			return
		}
		err := second.SetBands(first.BandsText())
		if err != nil || !slices.Equal(first.Bands, second.Bands) || !slices.Equal(first.BandNames, second.BandNames) {
			t.Errorf("%q is spelled %q, which gives %v %q: %v", s, first.BandsText(), second.Bands, second.BandNames, err)
		}
	})
}
