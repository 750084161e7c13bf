package recipe_test

import (
	"encoding/base64"
	"encoding/binary"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"halorun/internal/metadata"
	"halorun/internal/raster"
	"halorun/internal/recipe"
	"halorun/internal/storage/local"
)

func fileOf(t *testing.T, name, content string) string {
	path := filepath.Join(t.TempDir(), name)
	must(t, os.WriteFile(path, []byte(content), 0o666))
	return path
}

// described returns metadata whose EXIF has only a description.
func described(text string) metadata.Metadata {
	exif := binary.LittleEndian.AppendUint32([]byte("II*\x00\x08\x00\x00\x00\x01\x00\x0e\x01\x02\x00"), uint32(len(text)+1))
	return metadata.Metadata{EXIF: append(exif, "\x1a\x00\x00\x00\x00\x00\x00\x00"+text+"\x00"...)}
}

func TestChannelsAreMixedOnlyIfTheyAreColours(t *testing.T) {
	hyperstack, _ := pagesFile(t, "ImageJ=1.54\nimages=3\nchannels=3\n", 3)
	colours, _ := pagesFile(t, omeWith("XYCZT", 1, "Red", "Green", "Blue"), 3)
	photo := painted(t, raster.Output{Image: metadata.Image{Width: 4, Height: 4, Channels: 3}}, func(x, _, _ int) float64 { return float64(x) })
	for _, c := range []struct {
		path, settings, chain string
		bands                 int
	}{
		{hyperstack, "", "otsu", 3},
		{hyperstack, "channels=colours", "otsu", 1},
		{colours, "", "otsu", 1},
		{photo, "", "otsu", 1},
		{photo, "axes=yxc", "otsu", 3},
		{photo, "axes=yxc channels=colours", "otsu", 1},
	} {
		if o := outcomeOf(t, c.path, c.settings, c.chain); o.Output.Channels != c.bands {
			t.Errorf("%s with %s: %d bands, want %d", c.chain, c.settings, o.Output.Channels, c.bands)
		}
	}
}

func TestChannelsStoredAsAlpha(t *testing.T) {
	for _, c := range []struct {
		bands             int
		description, axes string
		channels          bool
	}{
		{4, "a photo", "", false}, {4, "a photo", "yxc", true}, {2, "a photo", "yxc", true},
		{4, `{"axes": "YXC"}`, "", true}, {4, `{"axes": "CYXS"}`, "", false},
	} {
		o := raster.Output{Image: metadata.Image{Width: 4, Height: 4, Channels: c.bands, Alpha: true, Meta: described(c.description)}}
		path := painted(t, o, func(_, _, band int) float64 { return float64(band) })
		f, err := local.OpenInput(t.Context(), path)
		must(t, err)
		measure := recipe.Recipe{Format: raster.NoImage, Read: raster.Options{Request: raster.Request{MaxPixels: 1 << 20, Axes: c.axes}}}
		in, err := raster.Open(f, path, measure.Reading())
		must(t, err)
		if got := in.Info(); got.Channels != c.bands || got.Alpha == c.channels || (got.Corrections != nil) != c.channels {
			t.Errorf("%+v: measures %d bands, alpha %v, %q", c, got.Channels, got.Alpha, got.Corrections)
		}
		in.Close()
		settings := strings.TrimSuffix("axes="+c.axes, "axes=")
		if run := outcomeOf(t, path, settings, "blur"); run.Output.Alpha == c.channels {
			t.Errorf("%+v: the result has alpha %v, %q", c, run.Output.Alpha, run.Input.Notices.Lines())
		}
	}
}

func TestCalibrationOfImageJ(t *testing.T) {
	const head = "ImageJ=1.54\nimages=4\nchannels=2\nslices=2\n"
	path, pages := pagesFile(t, head+"cf=0\nc0=-100.0\nc1=0.5\nvunit=\\u00B0C\n", 4)
	check := func(path string) {
		t.Helper()
		o := outcomeOf(t, path, "unscale=true page=2", "")
		for band, b := range o.Input.Bands {
			if want := float64(pages[2+band][0])/2 - 100; o.at(0, 0, band) != want || b.Unit != "°C" || b.IsScaled() {
				t.Errorf("%s, band %d: %v of %+v, not %v", path, band, o.at(0, 0, band), b, want)
			}
		}
	}
	check(path)
	if !outcomeOf(t, path, "page=1", "").corrects("calibration of ImageJ") {
		t.Error("the correction is missing")
	}
	for _, format := range []string{"tiff", "ome-tiff", "cog", "ome-zarr"} {
		for _, settings := range []string{"", "unscale=true"} {
			r, in, err := openWith(t, path, "page=2 format="+format+" "+settings)
			must(t, err)
			result, _ := resultOf(t, r, in)
			if o := outcomeOf(t, result, "unscale=true", ""); o.at(0, 0, 1) != float64(pages[3][0])/2-100 {
				t.Errorf("%s with %s: %v of the sample %d", format, settings, o.at(0, 0, 1), pages[3][0])
			}
		}
	}
	for _, other := range []string{"cf=1\nc0=1\nc1=2\nc2=3\n", "cf=21\n", "cf=0\nc0=-1\nc1=2\nzeroclip=true\n"} {
		path, pages := pagesFile(t, "ImageJ=1.54\n"+other, 1)
		if o := outcomeOf(t, path, "unscale=true", ""); !o.names("calibration") || o.at(0, 0, 0) != float64(pages[0][0]) {
			t.Errorf("%q: %q", other, o.Input.Notices.Lines())
		}
	}
}

func TestEscapedUnits(t *testing.T) {
	for spelled, want := range map[string]string{
		`\u00C5`: "Å", `\u212B`: "Å", "\xc5": "Å", `\u03BCm`: "µm", `\u00b5m`: "µm", `\u00B5m`: "µm", "micron": "µm", "nm": "nm",
	} {
		m := described("ImageJ=1.54\nunit=" + spelled + "\n")
		m.Resolution = &metadata.Resolution{X: 2, Y: 2, Unit: metadata.NoUnit}
		path := blank(t, "tiff", m)
		for _, format := range []string{"ome-zarr", "ome-tiff"} {
			result, _ := converted(t, path, format)
			if s := outcomeOf(t, result, "", "").Input.PixelSize(); s == nil || s.X != 0.5 || s.Unit != want {
				t.Errorf("%q in %s: %+v", spelled, format, s)
			}
		}
		known := slices.Contains([]string{`\u00B5m`, "micron", "nm"}, spelled)
		if outcomeOf(t, path, "", "").corrects("escaped units") == known {
			t.Errorf("%q has the wrong corrections", spelled)
		}
	}
}

func TestMissingColourIsNamed(t *testing.T) {
	var m metadata.Metadata
	m.Geo, _ = metadata.GDAL{Items: [][2]string{{"NODATA_VALUES", "0"}}}.Tags()
	if o := outcomeOf(t, blank(t, "tiff", m), "", "blur"); !o.names("NODATA_VALUES") {
		t.Error(o.Input.Notices.Lines())
	}
}

func box(kind, content string) string {
	return string(binary.BigEndian.AppendUint32(nil, uint32(8+len(content)))) + kind + content
}

const jp2Signature = "\x00\x00\x00\x0cjP  \r\n\x87\n"

// flatStream has one pixel of four components without coefficients. They have 8 to 11 bits, and so the values 128 to 1024.
const flatStream = "\xff\x4f\xff\x51\x00\x32\x00\x00" + "\x00\x00\x00\x01\x00\x00\x00\x01\x00\x00\x00\x00\x00\x00\x00\x00" +
	"\x00\x00\x00\x01\x00\x00\x00\x01\x00\x00\x00\x00\x00\x00\x00\x00" + "\x00\x04\x07\x01\x01\x08\x01\x01\x09\x01\x01\x0a\x01\x01" +
	"\xff\x52\x00\x0c\x00\x00\x00\x01\x00\x00\x04\x04\x00\x01" + "\xff\x5c\x00\x04\x40\x58" +
	"\xff\x90\x00\x0a\x00\x00\x00\x00\x00\x12\x00\x01\xff\x93\x00\x00\x00\x00\xff\xd9"

func TestBandsOfJPEG2000KeepWhatIsTheirs(t *testing.T) {
	stored := []string{"nir", "blue", "green", "red"}
	definitions, items := "\x00\x04\x00\x00\x00\x00\xff\xff", ""
	for i, name := range stored {
		if i > 0 {
			definitions += string([]byte{0, byte(i), 0, 0, 0, byte(4 - i)})
		}
		const band = `<PAMRasterBand band="%d"><Description>%s</Description>
			<Scale>1%[1]d</Scale><NoDataValue>%[1]d</NoDataValue></PAMRasterBand>`
		items += fmt.Sprintf(band, i+1, name)
	}
	header := box("jp2h", box("colr", "\x01\x00\x00\x00\x00\x00\x10")+box("cdef", definitions))
	path := fileOf(t, "a.jp2", jp2Signature+header+box("jp2c", flatStream))
	must(t, os.WriteFile(path+".aux.xml", []byte("<PAMDataset>"+items+"</PAMDataset>"), 0o666))
	for i, name := range stored {
		o := outcomeOf(t, path, "bands="+name, "")
		scale := o.Input.Bands[0].Scale
		if o.at(0, 0, 0) != float64(int(128)<<i) || scale != float64(i+11) || string(o.Input.Nodata) != fmt.Sprint(i+1) {
			t.Errorf("%s is %v of %+v, with nodata %s", name, o.at(0, 0, 0), o.Input.Bands, o.Input.Nodata)
		}
		const vrt = `<VRTDataset rasterXSize="1" rasterYSize="1"><VRTRasterBand dataType="UInt16" band="1"><SimpleSource>
			<SourceFilename relativeToVRT="1">a.jp2</SourceFilename><SourceBand>%d</SourceBand></SimpleSource></VRTRasterBand></VRTDataset>`
		must(t, os.WriteFile(path+".vrt", fmt.Appendf(nil, vrt, i+1), 0o666))
		through := outcomeOf(t, path+".vrt", "", "")
		if through.at(0, 0, 0) != o.at(0, 0, 0) || !o.corrects("order of bands in JPEG 2000") {
			t.Errorf("%s is %v in a VRT; %q", name, through.at(0, 0, 0), o.Corrections())
		}
	}
}

func TestFurtherCodestreamsAreNamed(t *testing.T) {
	for n := 1; n < 3; n++ {
		o := outcomeOf(t, fileOf(t, "a.jpx", jp2Signature+strings.Repeat(box("jp2c", flatStream), n)), "", "")
		if o.names("other images") != (n > 1) {
			t.Errorf("%d codestreams: %q", n, o.Input.Notices.Lines())
		}
	}
}

// rampStream has 67 × 49 samples of 256·x + 512·y at their centres, and the offset (3, 6): opj_compress -n 4 -d 3,6.
const rampStream = `/0//UQApAAAAAABGAAAANwAAAAMAAAAGAAAARgAAADcAAAAAAAAAAAABDwEB/1IADAAAAAEAAwQEAAH/XAANQICIiJCIiJCIiJD/ZAAFAAF4/5AACgAAAAAA
rgAB/5PP/DFQEU8Hs6m5JaWjl8TxSfcaklLD7GG7A+lTkJnB6mFu+T17Tr0IfS68Q2F9znOkNqkpO2zAF2slJeWq3KHrXSj6urdkfSahzvukoqF3D0koqoMe
JR8lwH8icD/AWBFmokDRAk8AZCHofgx2QANv/39AjgNk15bFUgf/f8AD6gaA/kIAFBjtZDS1Eo64nkpNhz/AH5hIEWpyRu7OI/9//9k=`

func TestWaveletLevelsKeepTheirPlace(t *testing.T) {
	stream, err := base64.StdEncoding.DecodeString(rampStream)
	must(t, err)
	path := fileOf(t, "a.j2k", string(stream))
	srs, _ := metadata.CRSAsWKT("EPSG:32633")
	place := "<PAMDataset><SRS>" + srs + "</SRS><GeoTransform>0,1,0,0,0,-1</GeoTransform></PAMDataset>"
	must(t, os.WriteFile(path+".aux.xml", []byte(place), 0o666))
	for _, c := range [][2]string{
		{"", "resize:pixel=4m"}, {"", "resize:pixel=8m"}, {"", "resize:pixel=5m,filter=linear"}, {"", "resize:pixel=4m,filter=lanczos3"},
		{"", "thumbnail:fit=16x16"}, {"", "thumbnail:fill=8x8,filter=area"}, {"input-level=auto", "resize:width=13,filter=linear"},
		{"input-level=1", ""}, {"input-level=3", ""}, {"input-level=0", "resize:pixel=4m"},
	} {
		o := outcomeOf(t, path, "format=tiff "+c[0], c[1])
		x, y := o.Output.Width/2, o.Output.Height/2
		east, north := o.Output.Image.Transform().At(float64(x)+0.5, float64(y)+0.5)
		const tenth = 77 // of a pixel along both axes
		want := 256*east - 512*north
		if math.Abs(o.at(x, y, 0)-want) > tenth || o.corrects("place of wavelet levels") == (c[0] == "input-level=0") {
			t.Errorf("%q: %v at (%v, %v), not %v; %q", c, o.at(x, y, 0), east, north, want, o.Corrections())
		}
		if left, top := o.Output.Image.Transform().At(0, 0); strings.Contains(c[1], "resize") && (left != 0 || top != 0) {
			t.Errorf("%q begins at (%v, %v)", c, left, top)
		}
	}
}
