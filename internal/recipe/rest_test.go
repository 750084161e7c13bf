package recipe_test

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"os"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"halorun/internal/metadata"
	"halorun/internal/metadata/exif"
	"halorun/internal/raster"
	"halorun/internal/recipe"
	"halorun/internal/recipe/compute"
	"halorun/kernels/dtype"
)

// written runs a job, and returns its result and its notices.
func written(t *testing.T, path, settings string, ops ...string) (result string, notices []string) {
	t.Helper()
	r, in, err := openWith(t, path, settings, ops...)
	must(t, err)
	defer in.Close()
	p, err := recipe.Request{Recipe: r}.Describe(in.Info(), in.Reading())
	must(t, err)
	result = write(t, p.OutputFrom(in), func(put func(int, [][]byte) error) error { return compute.All(t.Context(), p, in, put) })
	return result, p.Input.Notices.Lines()
}

func contentOf(path string) []byte {
	b, _ := os.ReadFile(path) // a folder has no content
	return b
}

// withUnknown returns a file with a part of each number, and what a notice would call these. Their content is the
// result of secret.
func withUnknown(t *testing.T, format string, numbers []int, kind uint16) (path string, names []string) {
	var m metadata.Metadata
	var added []byte
	be := binary.BigEndian
	for _, n := range numbers {
		data, word := secret(n), string([]byte{'p', 'r', 'V', 'a' + byte(n)})
		switch format {
		case "tiff":
			tag := metadata.Tag{Number: uint16(40000 + 1000*n), Type: kind, Count: uint64(len(data)) / exif.TypeSize(kind), Data: data}
			m.Rest, names = append(m.Rest, metadata.Part{Tag: &tag}), append(names, fmt.Sprint("tag ", tag.Number))
		case "png":
			chunk := slices.Concat([]byte(word), data)
			added = be.AppendUint32(append(be.AppendUint32(added, uint32(len(data))), chunk...), crc32.ChecksumIEEE(chunk))
			names = append(names, word)
		case "jpeg":
			added = append(be.AppendUint16(append(added, 0xff, 0xe0+byte(n)), uint16(2+len(data))), data...)
			names = append(names, fmt.Sprint("APP", n))
		case "gif":
			added = slices.Concat(added, []byte{0x21, 0xff, 4}, []byte(word), []byte{byte(len(data))}, data, []byte{0})
			names = append(names, word)
		}
	}
	path = blank(t, format, m)
	file := contentOf(path)
	at := map[string]int{"png": 33, "jpeg": 2, "gif": len(file) - 1}[format]
	must(t, os.WriteFile(path, slices.Insert(file, at, added...), 0o666))
	return path, names
}

func secret(n int) []byte { return fmt.Appendf(nil, "\x01secret part %02d\x00", n) }

// Each tag, chunk or segment that Halorun does not know is in the result, or one notice names it.
func TestUnknownPartsAreKeptOrNamed(outer *testing.T) {
	rapid.Check(outer, func(t *rapid.T) {
		const opaque = 7
		from := rapid.SampledFrom([]string{"tiff", "png", "jpeg", "gif"}).Draw(t, "from")
		to := rapid.SampledFrom([]string{"tiff", "cog", "ome-tiff", "png", "jpeg", "ome-zarr", "npy"}).Draw(t, "to")
		numbers := rapid.SliceOfNDistinct(rapid.IntRange(0, 15), 0, 5, rapid.ID).Draw(t, "numbers")
		kind := rapid.SampledFrom([]uint16{1, 2, 3, 4, 5, opaque, 11, 12}).Draw(t, "type")
		op := rapid.SampledFrom([]string{"", "invert", "flip", "crop:x=1,y=1,width=9,height=5"}).Draw(t, "op")
		path, names := withUnknown(outer, from, numbers, kind)
		result, notices := written(outer, path, "format="+to, strings.Fields(op)...)
		notices = slices.DeleteFunc(notices, func(n string) bool { return strings.Contains(n, "palette") }) // of a GIF

		mustStay := from == "tiff" && raster.Named(to).Writes.Meta.Tags && kind != opaque && (op == "" || op == "invert")
		if mustStay || len(numbers) == 0 {
			names = nil
		}
		if len(notices) != min(1, len(names)) {
			t.Fatalf("%q are the notices about %q", notices, names)
		}
		for i, n := range numbers {
			if kept := bytes.Contains(contentOf(result), secret(n)); kept != mustStay {
				t.Fatalf("part %d is kept: %v", n, kept)
			}
			if !mustStay && !strings.Contains(notices[0], names[i]) {
				t.Fatalf("%q does not name %s", notices[0], names[i])
			}
		}
	})
}

// Option strip=text leaves the typed fields as they are, and no word of foreign text. Option strip leaves only a size that
// the user gives.
func TestStripKeepsFacts(t *testing.T) {
	described := func(text string) metadata.Metadata {
		return metadata.Metadata{
			Resolution: &metadata.Resolution{X: 2, Y: 2}, XMP: []byte("<a>secret</a>"), Texts: []metadata.Text{{Keyword: metadata.Comment, Text: text}},
			Rest: []metadata.Part{{Tag: &metadata.Tag{Number: 65000, Type: 2, Count: 7, Data: []byte("secret\x00")}}},
		}
	}
	slide := described("Scanned slide|MPP = 0.5|Filename = secret")
	slide.Resolution = metadata.Slide{Microns: [2]float64{0.5, 0.5}}.Resolution()
	onMap := described("secret")
	srs, _ := metadata.CRSAsWKT("EPSG:32633")
	onMap.Geo, _ = metadata.GDAL{
		SRS: srs, Transform: []float64{5e5, 10, 0, 4e6, 0, -10}, Items: [][2]string{{"by", "secret"}},
		Bands: []metadata.GDALBand{{Description: "height", Unit: "m", Scale: 0.5}},
	}.Tags()
	for name, m := range map[string]metadata.Metadata{
		"ImageJ": described("ImageJ=1.54\nunit=um\nxorigin=-4\ninfo=secret\n"), "slide": slide, "map": onMap,
		"OME": described(`<OME><Image Name="secret"><Pixels SizeX="16" SizeY="8" PhysicalSizeX="0.5" PhysicalSizeY="0.25">` +
			`<Channel Name="DAPI" Color="65535"/><Plane PositionX="70" PositionY="9"/></Pixels></Image></OME>`),
	} {
		facts := func(path string) string {
			_, r, err := openWith(t, path, "")
			must(t, err)
			defer r.Close()
			in := r.Info()
			return fmt.Sprint(in.Place.Matrix, in.Place.Unit, in.CRS, in.Names(), in.Scales(1))
		}
		path := blank(t, "tiff", m)
		for _, format := range []string{"tiff", "ome-tiff", "ome-zarr"} {
			result, _ := written(t, path, "strip=text format="+format)
			if got, want := facts(result), facts(path); got != want {
				t.Errorf("%s as %s has %s instead of %s", name, format, got, want)
			}
			if bytes.Contains(contentOf(result), []byte("secret")) {
				t.Errorf("%s as %s has foreign text", name, format)
			}
			if name != "map" {
				result, _ = written(t, path, "strip=true pixel-size=2,3um format="+format)
				checkSize(t, result, 2, 3, 0)
			}
		}
	}
}

// The white of Netpbm limits the samples, so it never comes from a TIFF's tag, which may be outdated.
func TestWhiteOfATagLimitsNothing(t *testing.T) {
	o := raster.Output{Image: metadata.Image{Width: 1, Height: 1, Channels: 1, Type: dtype.Uint16, White: 255}, Format: "tiff"}
	path := write(t, o, func(put func(int, [][]byte) error) error { return put(0, [][]byte{{0, 2}}) })
	result, notices := written(t, path, "format=pgm")
	if got := string(contentOf(result)); !strings.HasSuffix(got, "65535\n\x02\x00") || len(notices) != 1 {
		t.Errorf("%q, with the notices %q", got, notices)
	}
}

// A white of few bits stays where a format can state it. Otherwise a notice names it.
func TestWhiteIsKeptOrNamed(t *testing.T) {
	path := t.TempDir() + "/a.pgm"
	must(t, os.WriteFile(path, []byte("P5\n2 1\n4095\n\x0f\xff\x00\x01"), 0o666))
	for _, c := range []struct {
		format, op string
		white      float64
		named      bool
	}{{"pgm", "flip", 4095, false}, {"tiff", "flip", 4095, true}, {"png", "flip", 0, true}, {"pgm", "sharpen", 0, true}} {
		result, notices := written(t, path, "format="+c.format, c.op)
		_, in, err := openWith(t, result, "")
		must(t, err)
		if white := in.Info().White; white != c.white || strings.Contains(fmt.Sprint(notices), "4095") != c.named {
			t.Errorf("%+v: white is %v, and the notices are %q", c, white, notices)
		}
	}
}
