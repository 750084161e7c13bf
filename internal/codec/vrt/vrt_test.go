package vrt

import (
	"errors"
	"image"
	"slices"
	"strings"
	"testing"

	"halorun/internal/testutil/testfacts"
)

const sample = `<VRTDataset rasterXSize="40" rasterYSize="30">
<SRS>GEOGCS["WGS 84",UNIT["degree",0.01,AUTHORITY["EPSG","9122"]],AUTHORITY["EPSG","4326"]]</SRS>
<GeoTransform>0, 1, 0, 0, 0, -1</GeoTransform>
<VRTRasterBand dataType="Byte"><ColorTable><Entry c1="1" c2="2" c3="3" c4="255"/></ColorTable><ComplexSource>
<SourceFilename relativeToVRT="1">a.tif</SourceFilename><SourceBand>1</SourceBand>
<SourceProperties RasterXSize="20" RasterYSize="10" DataType="Byte"/>
<SrcRect xOff="0" yOff="0" xSize="20" ySize="10"/><DstRect xOff="1.5" yOff="2" xSize="20" ySize="10"/>
<NODATA>0</NODATA></ComplexSource></VRTRasterBand></VRTDataset>`

func parse(text string) (*Dataset, error) { return Parse(strings.NewReader(text), int64(len(text))) }

func TestRefusesByName(t *testing.T) {
	for _, c := range [][3]string{
		{"<VRTDataset", `<VRTDataset subClass="VRTWarpedDataset"`, "warped"},
		{"<VRTDataset", `<VRTDataset subClass="VRTPansharpenedDataset"`, "pansharpened"},
		{"<VRTDataset", `<VRTDataset subClass="VRTProcessedDataset"`, "processed"},
		{"<VRTRasterBand", `<VRTRasterBand subclass="VRTDerivedRasterBand"`, "derived"},
		{"<VRTRasterBand", `<VRTRasterBand subClass="VRTRawRasterBand"`, "raw"},
		{"ComplexSource", "KernelFilteredSource", "KernelFilteredSource"},
		{"<NODATA>", "<Exponent>2</Exponent><NODATA>", "Exponent"},
		{"<NODATA>", `<OpenOptions><OOI key="OVERVIEW_LEVEL">1</OOI></OpenOptions><NODATA>`, "OVERVIEW_LEVEL"},
		{"<ComplexSource", `<ComplexSource resampling="lanczos"`, "lanczos"},
		{"a.tif", "/vsizip/a.zip/a.tif", "/vsizip"},
		{"a.tif", `NETCDF:"a.nc":height`, "subdataset"},
		{"Byte", "CFloat32", "CFloat32"},
	} {
		_, err := parse(strings.ReplaceAll(sample, c[0], c[1]))
		if !errors.As(err, new(*UnsupportedError)) || !testfacts.States(err, c[2]) {
			t.Errorf("%s: %v", c[1], err)
		}
	}
	harmless := strings.NewReplacer("<ComplexSource", `<ComplexSource resampling="mode"`, "1.5", "1", "a.tif", "T12:30:00.tif")
	if _, err := parse(harmless.Replace(sample)); err != nil {
		t.Error(err)
	}
}

// FuzzParse checks that layers lie within the image, and show only pixels that their files have.
func FuzzParse(f *testing.F) {
	f.Add(sample)
	f.Add(sample[:len(sample)/2])
	f.Add(strings.NewReplacer("1.5", "-1e9", `xSize="20"`, `xSize="2e9"`).Replace(sample))
	f.Fuzz(func(t *testing.T, text string) {
		d, err := parse(text)
		if err != nil {
			return
		}
		d.Meta.Tags()
		all := image.Rect(0, 0, d.Width, d.Height)
		for _, l := range d.Under(all) {
			x, y := d.plannedAxes(l)
			shown := slices.Concat(x.Columns(x.Lo, min(x.Hi, x.Lo+99)), []int{x.size - 1})
			if !l.Area.In(all) || !slices.IsSorted(shown) || shown[0] < 0 || y.At(y.Lo) < 0 || y.At(y.Hi-1) >= y.size {
				t.Errorf("%v has the axes %+v and %+v", l.Area, x, y)
			}
		}
	})
}

func TestSourcesAtAddresses(t *testing.T) {
	for text, want := range map[string][2]string{
		"/vsiaz/c/a b.tif":                     {"az://c/a b.tif"},
		"/vsis3_streaming/b/a?.tif":            {"s3://b/a?.tif"},
		"/vsicurl/https://H/A.tif":             {"https://h/A.tif"},
		"https://u:SECRET@h/a.tif?sig=SECRET":  {"https://h/a.tif", "https://u:SECRET@h/a.tif?sig=SECRET"},
		"/vsicurl?url=https://h/a&pw=SECRET":   {},
		"/vsizip//vsicurl/http://h/a?s=SECRET": {},
		"ftp://u:SECRET@h/a.tif":               {},
		"az://c/a.tif?sig=SECRET":              {},
	} {
		name, secret, err := sourceName(text)
		if refused := want[0] == ""; refused != (err != nil) || refused && strings.Contains(err.Error(), "SECRET") || !refused && want != [2]string{name, secret} {
			t.Errorf("%s: %q, %q, %v", text, name, secret, err)
		}
	}
}
