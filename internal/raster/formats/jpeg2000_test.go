package formats

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"image"
	"io/fs"
	"slices"
	"strings"
	"syscall"
	"testing"

	"halorun/internal/metadata"
	"halorun/internal/raster"
	"halorun/internal/raster/mosaic"
	"halorun/internal/raster/source"
	"halorun/internal/sizing"
	"halorun/internal/storage/web"
	"halorun/kernels/dtype"
)

// jp2 describes a JPEG 2000 without coefficients: an unsigned component of n bits is 2ⁿ⁻¹ all over.
type jp2 struct {
	side, tile, levels int    // the zero value is one pixel
	depths             string // for each component, its bits less 1, plus 128 if it is signed; "" is 8 bits
	space              uint32 // 0 is grey
	inHeader, boxes    string
}

func bigEndian(values ...any) string {
	var b []byte
	for _, v := range values {
		b, _ = binary.Append(b, binary.BigEndian, v)
	}
	return string(b)
}

func box(kind, content string) string { return bigEndian(uint32(8+len(content))) + kind + content }

func (j jp2) file() []byte {
	segment := func(marker, body string) string { return "\xff" + marker + bigEndian(uint16(2+len(body))) + body }
	side, depths := uint32(max(1, j.side)), cmp.Or(j.depths, "\x07")
	tile := cmp.Or(uint32(j.tile), side)
	size := bigEndian(uint16(0), []uint32{side, side, 0, 0, tile, tile, 0, 0}, uint16(len(depths)))
	for i := range len(depths) {
		size += depths[i:i+1] + "\x01\x01"
	}
	stream := "\xff\x4f" + segment("\x51", size) + segment("\x52", bigEndian([]byte{0, 0, 0, 1, 0, byte(j.levels), 4, 4, 0, 1})) +
		segment("\x5c", "\x40"+strings.Repeat("\x48", 3*j.levels+1))
	packets, across := strings.Repeat("\x00", (j.levels+1)*len(depths)), (side+tile-1)/tile
	for i := range across * across {
		stream += segment("\x90", bigEndian(uint16(i), uint32(14+len(packets)), uint16(1))) + "\xff\x93" + packets
	}
	header := box("colr", "\x01\x00\x00"+bigEndian(cmp.Or(j.space, 17))) + j.inHeader
	return []byte(box("jP  ", "\r\n\x87\n") + box("ftyp", "jp2 \x00\x00\x00\x00jp2 ") + box("jp2h", header) + j.boxes +
		box("jp2c", stream+"\xff\xd9"))
}

// auxiliary returns an .aux.xml with some elements, and the nodata values of the first bands.
func auxiliary(elements string, nodata ...string) []byte {
	for i, value := range nodata {
		elements += fmt.Sprintf(`<PAMRasterBand band="%d"><NoDataValue>%s</NoDataValue></PAMRasterBand>`, i+1, value)
	}
	return []byte("<PAMDataset>" + elements + "</PAMDataset>")
}

const rgb, cmyk = 16, 12

// blueFirst says that the components are blue, green and red.
var blueFirst = box("cdef", bigEndian([]uint16{3, 0, 0, 3, 1, 0, 2, 2, 0, 1}))

func TestColoursOfJPEG2000(t *testing.T) {
	alphaAt := func(i uint16) string { return box("cdef", bigEndian([]uint16{1, i, 1, 0})) }
	palette := box("pclr", bigEndian(uint16(4), []byte{3, 7, 7, 7})+"......abc...") +
		box("cmap", "\x00\x00\x01\x00\x00\x00\x01\x01\x00\x00\x01\x02")
	for name, c := range map[string]struct {
		jp2
		want  string // the first pixel; "" if it needs options
		alpha bool
	}{
		"grey and alpha":   {jp2{depths: "\x06\x07", inHeader: alphaAt(1)}, "\x40\x80", true},
		"RGBA":             {jp2{depths: "\x05\x06\x07\x07", space: rgb, inHeader: alphaAt(3)}, "\x20\x40\x80\x80", true},
		"blue first":       {jp2{depths: "\x05\x06\x07", space: rgb, inHeader: blueFirst}, "\x80\x40\x20", false},
		"CMYK":             {jp2{depths: "\x07\x07\x07\x07", space: cmyk}, "\x3f\x3f\x3f", false},
		"signed CMYK":      {jp2{depths: "\x87\x87\x87\x87", space: cmyk}, "", false},
		"four bands":       {jp2{depths: "\x07\x07\x07\x07"}, "", false},
		"CMYK of 4 bits":   {jp2{depths: "\x03\x03\x03\x03", space: cmyk}, "", false},
		"CMYK and another": {jp2{depths: "\x07\x07\x07\x07\x07", space: cmyk}, "", false},
		"RGB and two more": {jp2{depths: "\x07\x07\x07\x07\x07", space: rgb}, "", false},
		"signed":           {jp2{depths: "\x87"}, "", false},
		"a palette":        {jp2{side: 2, levels: 1, depths: "\x01", space: rgb, inHeader: palette}, "abc", false},
	} {
		m := oneFile(c.file())
		in, got, err := m.read(t, "in", asking(raster.Request{GreyOrRGB: true, Alpha: raster.AlphaKeep}))
		if string(got[:min(len(got), in.PixelBytes())]) != c.want || in.Alpha != c.alpha {
			t.Errorf("%s: %q, alpha is %v, %v", name, got, in.Alpha, err)
		}
		d, err := raster.Describe(m.root(t, "in"), "in")
		must(t, err)
		if len(d.Levels) != 1 || strings.HasPrefix(d.Type, "int") != strings.HasPrefix(name, "signed") { // wavelets mix indexes
			t.Errorf("%s has %d levels of %s", name, len(d.Levels), d.Type)
		}
	}
	if _, _, err := oneFile(jp2{space: 14}.file()).read(t, "in", asking(raster.Request{Strict: true})); !states(err, "reader=gdal") {
		t.Errorf("CIELab: %v", err)
	}
}

// A VRT and an .aux.xml have GDAL's numbers of the bands.
func TestOrderOfBandsInJPEG2000(t *testing.T) {
	const picks = `<VRTDataset rasterXSize="1" rasterYSize="1"><VRTRasterBand dataType="Byte" band="1"><SimpleSource>
		<SourceFilename relativeToVRT="1">in</SourceFilename><SourceBand>1</SourceBand></SimpleSource></VRTRasterBand></VRTDataset>`
	m := oneFile(jp2{depths: "\x05\x06\x07", space: rgb, inHeader: blueFirst}.file())
	m.contents["in.aux.xml"], m.contents["m.vrt"] = auxiliary("", "1", "2", "3"), []byte(picks)
	m.refusals = map[string]error{"in.aux.xml": errBroken} // a VRT describes its sources itself
	if _, got, err := m.read(t, "m.vrt", raster.Options{}); string(got) != "\x20" {
		t.Errorf("band 1 is %q, %v", got, err)
	}
	m.refusals = nil
	if in, _, err := m.read(t, "in", raster.Options{}); !mentions(in.Notices, "GDAL") {
		t.Errorf("by itself, it has the notices %q, %v", in.Notices, err)
	}
	d, err := raster.Describe(m.root(t, "in"), "in")
	if err != nil || !slices.Equal(d.Image.OwnNodata, []dtype.Nodata{"3", "2", "1"}) {
		t.Errorf("%+v, %v", d, err)
	}
}

func TestLevelsOfJPEG2000(t *testing.T) {
	shrinks := raster.Request{Copy: source.Copy{Shrink: 2, Least: map[[2]int][2]int{{16, 16}: {4, 4}}}}
	given, automatic, small := shrinks, shrinks, sizing.Target{Width: "2", Height: "2"}
	given.Nodata, automatic.Level = "5", source.AutoLevel
	for name, c := range map[string]struct {
		raster.Request
		nodata bool
		width  int
	}{
		"a thumbnail":             {shrinks, false, 4},
		"of missing samples":      {raster.Request{Copy: source.Copy{Shrink: 2, Target: small}}, true, 16},
		"with option nodata":      {given, false, 16},
		"for a grid":              {automatic, true, 16},
		"without shrinking":       {raster.Request{Copy: source.Copy{Shrink: 1, Least: shrinks.Least}}, false, 16},
		"a thumbnail of a level":  {raster.Request{Copy: source.Copy{Level: 1, Shrink: 2, Least: shrinks.Least}}, false, 8},
		"on request":              {raster.Request{Copy: source.Copy{Level: 1}}, true, 8},
		"a level that is missing": {raster.Request{Copy: source.Copy{Level: 3}}, false, 0},
	} {
		m := oneFile(jp2{side: 16, levels: 2}.file())
		if c.nodata {
			m.contents["in.aux.xml"] = auxiliary("", "5")
		}
		if in, _, err := m.read(t, "in", asking(c.Request)); in.Width != c.width {
			t.Errorf("%s: %d pixels, %v", name, in.Width, err)
		}
	}

	// The source of a VRT has only the levels that GDAL has, and lies where GDAL places them.
	for _, parent := range []*mosaic.Parent{nil, {}} {
		o := asking(raster.Request{Copy: source.Copy{Level: 1}})
		o.Mosaic = parent
		f, err := raster.Identify(oneFile(jp2{side: 256, levels: 2}.file()).root(t, "in"), o)
		must(t, err)
		h, err := parseJPEG2000(f.Content, o)
		must(t, err)
		if own := parent == nil; (len(h.Levels) == 3) != own || (h.Corner != [2]float64{}) != own {
			t.Errorf("in a VRT: %v; the levels are %v, and the corner is %v", !own, h.Levels, h.Corner)
		}
	}

	d, err := raster.Describe(oneFile(jp2{side: 16, tile: 8, levels: 1}.file()).root(t, "in"), "in")
	if err != nil || !d.Tiled || d.Levels[0].BlockWidth != 8 || d.Levels[1].BlockWidth != 4 {
		t.Errorf("%+v, %v", d, err)
	}
}

func TestOverviewsInGDAL(t *testing.T) {
	for _, c := range []struct{ side, tile, want int }{
		{1024, 256, 4}, {1024, 250, 2}, {1024, 31, 4}, {1001, 1001, 1}, {1101, 1101, 5}, {1101, 1100, 3},
	} {
		var levels [][2]int
		for i := range 6 {
			levels = append(levels, [2]int{c.side >> i, c.side >> i})
		}
		if got := len(overviewsInGDAL(levels, image.Pt(c.tile, c.tile))); got != c.want {
			t.Errorf("%+v: %d levels", c, got)
		}
	}
}

// The .aux.xml has the nodata value, so it may be left out only if it is missing.
func TestUnreadableAuxiliaryFiles(t *testing.T) {
	const onDisk, inBucket, onWeb = "/a.jp2", "s3://bucket/a.jp2", "https://web.invalid/a.jp2"
	for _, c := range []struct {
		name    string
		err     error
		missing bool
	}{
		{onDisk, fs.ErrNotExist, true}, {onDisk, syscall.ENAMETOOLONG, true},
		{onDisk, fs.ErrPermission, false}, {onDisk, errBroken, false},
		{inBucket, fs.ErrPermission, true}, {inBucket, &web.Error{Status: 400}, false},
		{onWeb, &web.Error{Status: 400}, true}, {onWeb, &web.Error{Status: 429}, false}, {onWeb, &web.Error{}, false},
	} {
		m := &memoryFiles{contents: contents{c.name: jp2{}.file()}, refusals: map[string]error{c.name + ".aux.xml": c.err}}
		scope, scoping := raster.ScopeOf(m.root(t, c.name))
		_, _, reading := m.read(t, c.name, raster.Options{})
		if scope != nil || (scoping == nil) != c.missing || (reading == nil) != c.missing {
			t.Errorf("%+v: %v", c, errors.Join(scoping, reading))
		}
	}

	m := oneFile(jp2{}.file())
	m.contents["in.aux.xml"] = []byte("<PAMDataset><")
	if in, _, err := m.read(t, "in", raster.Options{}); err != nil || !mentions(in.Notices, "GDAL") {
		t.Errorf("with broken XML: %q, %v", in.Notices, err)
	}
}

// As in GDAL, the .aux.xml overrides GeoJP2, and that overrides GMLJP2.
func TestPlaceOfJPEG2000(t *testing.T) {
	geoJP2 := func(crs string, transform ...float64) string {
		o := raster.Output{Format: "tiff", Image: metadata.Image{Width: 1, Height: 1, Channels: 1}}
		wkt, _ := metadata.CRSAsWKT(crs)
		o.Meta.Geo, _ = metadata.GDAL{SRS: wkt, Transform: transform}.Tags()
		tiff, err := written(t, o, []byte{0})
		must(t, err)
		return box("uuid", "\xb1\x4b\xf8\xbd\x08\x3d\x4b\x43\xa5\xae\x8c\xd7\xd5\xa6\xce\x03"+string(tiff))
	}
	gml := func(crs, origin string) string {
		grid := fmt.Sprintf(`<RectifiedGrid srsName=%q><origin><Point><pos>%s</pos></Point></origin>`, crs, origin) +
			`<offsetVector>2 0</offsetVector><offsetVector>0 -2</offsetVector></RectifiedGrid>`
		return box("asoc", box("lbl ", "gml.root-instance")+box("xml ", grid))
	}
	const first, second = "EPSG:32631", "EPSG:32632"
	placed, unnamed := geoJP2(first, 10, 1, 0, 0, 0, -1), geoJP2("", 10, 1, 0, 0, 0, -1)
	otherCRS, _ := metadata.CRSAsWKT(second)
	for name, c := range map[string]struct {
		boxes, beside string
		crs           string
		left          float64
		notice        string
	}{
		"GeoJP2":                {boxes: placed, crs: first, left: 10},
		"GMLJP2":                {boxes: gml(second, "21 0"), crs: second, left: 20},
		"both":                  {boxes: placed + gml(second, "21 0"), crs: first, left: 10},
		"only GML has a CRS":    {boxes: unnamed + gml(second, "21 0"), crs: second, left: 20},
		"GML without a CRS":     {boxes: gml("", "21 0"), left: 20},
		"GeoJP2 without a grid": {boxes: geoJP2(first), crs: first},
		"neither has one":       {boxes: unnamed + gml("", "21 0"), left: 10},
		"only GML has a grid":   {boxes: geoJP2(first) + gml(second, "21 0"), crs: second, left: 20},
		"nothing":               {},
		"an unknown CRS":        {boxes: gml("moon", "21 0"), left: 20, notice: "moon"},
		"no grid":               {boxes: gml(second, "?"), notice: "GMLJP2"},
		"a transform beside":    {boxes: placed, beside: "<GeoTransform>30, 1, 0, 0, 0, -1</GeoTransform>", crs: first, left: 30},
		"a CRS beside":          {boxes: placed, beside: "<SRS>" + otherCRS + "</SRS>", crs: second, left: 10},
	} {
		m := oneFile(jp2{boxes: c.boxes}.file())
		m.contents["in.aux.xml"] = auxiliary(c.beside)
		in, _, err := m.read(t, "in", raster.Options{})
		must(t, err)
		place := cmp.Or(in.Meta.Georeferencing(), new(metadata.Georeferencing))
		if place.CRS != c.crs || append(place.Transform, 0)[0] != c.left || mentions(in.Notices, c.notice) != (c.notice != "") {
			t.Errorf("%s: %+v, %q", name, place, in.Notices)
		}
	}

	if in, _, err := oneFile(jp2{}.file()).read(t, "in", raster.Options{}); in.Meta.Resolution != nil || in.Corrections != nil {
		t.Errorf("a plain file has the resolution %v and the corrections %q, %v", in.Meta.Resolution, in.Corrections, err)
	}
	resolution := box("res ", box("resc", bigEndian([]uint16{2, 1, 3, 1}, []byte{3, 3})))
	in, _, err := oneFile(jp2{inHeader: resolution}.file()).read(t, "in", raster.Options{})
	if r := in.Meta.Resolution; r == nil || *r != (metadata.Resolution{X: 30, Y: 20, Unit: metadata.Centimetre}) {
		t.Errorf("the resolution is %v, %v", r, err)
	}
}
