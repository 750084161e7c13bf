package recipe_test

import (
	"bytes"
	"math"
	"os"
	"slices"
	"strings"
	"testing"

	"halorun/internal/metadata"
	"halorun/internal/raster"
	"halorun/internal/recipe"
	"halorun/internal/recipe/compute"
	"halorun/internal/scratch"
	"halorun/internal/storage/local"
)

// openSized opens an image for a job with option pixel-size.
func openSized(t *testing.T, path, size, format string, ops ...string) (recipe.Recipe, *raster.Reader, error) {
	r := recipe.Recipe{Ops: ops, Format: format, Read: raster.Options{Request: raster.Request{MaxPixels: 1 << 20}}}
	must(t, recipe.SettingNamed("pixel-size").Parse(&r, size))
	f, err := local.OpenInput(t.Context(), path)
	must(t, err)
	t.Cleanup(func() { f.Close() })
	in, err := raster.Open(f, path, r.Reading())
	return r, in, err
}

// calibrated returns the result of a job with option pixel-size, and its notices.
func calibrated(t *testing.T, path, size, format string, ops ...string) (result, notices string) {
	r, in, err := openSized(t, path, size, format, ops...)
	must(t, err)
	return resultOf(t, r, in)
}

func resultOf(t *testing.T, r recipe.Recipe, in *raster.Reader) (result, notices string) {
	p, err := recipe.Request{Recipe: r}.Describe(in.Info(), in.Reading())
	must(t, err)
	result = write(t, p.OutputFrom(in), func(put func(int, [][]byte) error) error { return compute.All(t.Context(), p, in, put) })
	return result, strings.Join(p.Input.Notices.Lines(), "\n")
}

// blank writes a black image with metadata.
func blank(t *testing.T, format string, m metadata.Metadata) string {
	o := raster.Output{
		Image:  metadata.Image{Width: 16, Height: 8, Channels: 1, Meta: m},
		Format: format, Quality: raster.UsualQuality(format), Scratch: scratch.In(t.TempDir()),
	}
	return write(t, o, func(put func(int, [][]byte) error) error {
		return put(0, slices.Repeat([][]byte{make([]byte, o.Width)}, o.Height))
	})
}

// checkSize fails unless a file has the size, in micrometres. A z of 0 stands for none.
func checkSize(t *testing.T, path string, x, y, z float64) {
	t.Helper()
	f, err := local.OpenInput(t.Context(), path)
	must(t, err)
	defer f.Close()
	d, err := raster.Describe(f, path)
	must(t, err)
	s := d.Image.PixelSize()
	if s == nil || s.Unit != "µm" || s.Source == "resolution" || math.Abs(s.X/x-1)+math.Abs(s.Y/y-1) > 1e-6 {
		t.Errorf("%s has pixels of %+v instead of %v × %v µm", d.Format, s, x, y)
	}
	if d.Image.Z.Step != z || z > 0 && d.Image.Z.Unit != "µm" {
		t.Errorf("%s has the z step %+v instead of %v µm", d.Format, d.Image.Z, z)
	}
}

// Whatever a file says about its pixels, the result has only the user's size, which follows operations.
func TestPixelSizeInAnyContainer(t *testing.T) {
	const old = "0.777"
	resolution := &metadata.Resolution{X: 1e4 / 0.777, Y: 1e4 / 0.777, Unit: metadata.Centimetre}
	described := func(text string) metadata.Metadata {
		return metadata.Metadata{Resolution: resolution, Texts: []metadata.Text{{Keyword: metadata.Comment, Text: text}}}
	}
	ome := blank(t, "tiff", described(`<OME><Image><Pixels SizeX="16" SizeY="8" PhysicalSizeX="0.777" PhysicalSizeY="0.777"/></Image></OME>`))
	zarr, _ := converted(t, ome, "ome-zarr")
	for name, path := range map[string]string{
		"plain":          blank(t, "png", metadata.Metadata{}),
		"EXIF":           blank(t, "jpeg", metadata.Metadata{EXIF: resolution.EXIF()}),
		"ImageJ":         blank(t, "tiff", described("ImageJ=1.54\nunit=nm\nyunit=mm\n")),
		"ImageJ in text": blank(t, "png", described("ImageJ=1.54\nunit=nm\nspacing="+old+"\n")),
		"slide":          blank(t, "tiff", described("Scanned slide|MPP = "+old+"|AppMag = 20")),
		"JSON":           blank(t, "tiff", described(`{"pixel_size": `+old+`, "stain": "DAPI"}`)),
		"OME":            ome,
		"Zarr":           zarr,
	} {
		t.Run(name, func(t *testing.T) {
			for _, format := range []string{"tiff", "ome-tiff", "ome-zarr"} {
				result, _ := calibrated(t, path, "0.25,0.5um", format)
				checkSize(t, result, 0.25, 0.5, 0)
				content, _ := os.ReadFile(result) // a Zarr is a folder, and has no description
				if bytes.Contains(content, []byte(old)) {
					t.Errorf("%s still has the old size", format)
				}
				result, _ = calibrated(t, path, "0.25,0.5um", format, "resize:pixel=1um")
				checkSize(t, result, 1, 1, 0)
			}
		})
	}
}

// stackOf returns the result of a job on an array with the axes z, y and x.
func stackOf(t *testing.T, array string, r recipe.Recipe) string {
	r.Read.MaxPixels, r.Read.Axes = 1<<20, "zyx"
	f, err := local.OpenInput(t.Context(), array)
	must(t, err)
	in, err := raster.Open(f, array, r.Reading())
	must(t, err)
	defer in.Close()
	result, _ := resultOf(t, r, in)
	return result
}

// A stack gets the z step, or keeps its own if none is given.
func TestPixelSizeOfStack(t *testing.T) {
	header := "{'descr': '|u1', 'fortran_order': False, 'shape': (4, 8, 16), }\n"
	array := t.TempDir() + "/volume.npy"
	must(t, os.WriteFile(array, slices.Concat([]byte("\x93NUMPY\x01\x00"), []byte{byte(len(header)), 0}, []byte(header), make([]byte, 4*8*16)), 0o666))
	formats := []string{"tiff", "ome-tiff", "ome-zarr"}
	for _, from := range formats {
		size := metadata.Calibration{X: 7, Y: 7, Z: 7, Unit: "µm"}
		source := stackOf(t, array, recipe.Recipe{Format: from, Read: raster.Options{MetaOptions: raster.MetaOptions{PixelSize: size}}})
		checkSize(t, source, 7, 7, 7)
		for _, format := range formats {
			result, notices := calibrated(t, source, "0.25,0.5,2um", format)
			checkSize(t, result, 0.25, 0.5, 2)
			if strings.Contains(notices, "pixel-size") {
				t.Errorf("%s to %s: %s", from, format, notices)
			}
			result, _ = calibrated(t, source, "0.25um", format)
			checkSize(t, result, 0.25, 0.25, 7)
		}
	}
	plain := stackOf(t, array, recipe.Recipe{Format: "tiff", Read: raster.Options{MetaOptions: raster.MetaOptions{Strip: true}}})
	for _, format := range formats {
		result, _ := calibrated(t, plain, "0.25,0.5,2um", format)
		checkSize(t, result, 0.25, 0.5, 2)
	}
}

func TestPixelSizeMistakes(t *testing.T) {
	result, notices := calibrated(t, blank(t, "png", metadata.Metadata{}), "1,1,2um", "tiff")
	checkSize(t, result, 1, 1, 0)
	if !strings.Contains(notices, "pixel-size") {
		t.Errorf("no notice is about the z step of a single plane: %q", notices)
	}
	tags, _ := metadata.GDAL{Transform: []float64{5, 1, 0, 9, 0, -1}}.Tags()
	_, _, err := openSized(t, blank(t, "tiff", metadata.Metadata{Geo: tags}), "1um", "tiff")
	if err == nil || !strings.Contains(err.Error(), "pixel-size") {
		t.Errorf("a map: %v", err)
	}
	for _, text := range []string{"", "1", "um", "0um", "-1um", "1,0um", "1,1,0um", "1,,2um", "1,1,1,1um", "1um,2um", "nanum", "1e300m", "1km", "1e-9nm"} {
		_, err := raster.ParsePixelSize(text)
		if err == nil {
			t.Errorf("%q was accepted", text)
		}
	}
}
