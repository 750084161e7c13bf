package vrt

import (
	"bytes"
	"cmp"
	"image/color"
	"io"
	"math"
	"slices"
	"strings"

	"halorun/internal/metadata"
	"halorun/internal/notice"
	"halorun/kernels/dtype"
)

// Dataset is a parsed VRT. It does not change, so it is safe for concurrent use.
type Dataset struct {
	Width, Height int
	Type          dtype.Type // holds the samples of all bands
	Bands         []Band
	Masked        bool     // band len(Bands) is a mask, which is 0 where data is missing
	Files         []*File  // each once
	Layers        []*Layer // later ones cover earlier ones
	Meta          metadata.GDAL
	Notices       notice.List // for the user: what was dropped
	Corrections   []string    // name the reasons why earlier versions delivered other pixels

	stripes [][]*Layer // those that touch each stripe of rows
}

// Band is a band of a Dataset.
type Band struct {
	Type    dtype.Type
	Fill    float64      // where no source has data
	Nodata  dtype.Nodata // "" also if it is hidden
	Colour  string       // GDAL's name in lower case, such as red or alpha; may be ""
	Palette metadata.Palette
}

// Limits of a file. A source takes about 400 bytes for each band.
const (
	maxBytes = 512 << 20
	maxBands = math.MaxUint16
)

// Is reports whether a file that begins so is a VRT.
func Is(begin []byte) bool {
	begin = bytes.TrimLeft(begin, "\ufeff \t\r\n")
	return bytes.HasPrefix(begin, []byte("<")) && bytes.Contains(begin, []byte("<VRTDataset"))
}

// Parse reads a VRT of the given size.
func Parse(src io.ReaderAt, size int64) (*Dataset, error) {
	if size > maxBytes {
		return nil, unsupported("more than %d MiB of XML", maxBytes>>20)
	}
	d := new(Dataset)
	s := sources{Dataset: d, files: map[fileName]*File{}, ofBand: map[*node][]source{}}
	root, err := readTree(io.NewSectionReader(src, 0, size), s.add)
	if err != nil {
		return nil, err
	}
	bands := root.all("VRTRasterBand")
	switch {
	case root.child("Group") != nil:
		return nil, unsupported("multidimensional")
	case !root.is("VRTDataset") || len(bands) == 0 || len(bands) > maxBands:
		return nil, damaged("it must be a VRTDataset with 1 to %d bands", maxBands)
	}
	var p numbers
	d.Width, d.Height = int(p.within(root, "rasterXSize", 0, 1, math.MaxInt32)), int(p.within(root, "rasterYSize", 0, 1, math.MaxInt32))
	for _, n := range bands {
		d.addBand(n, &p)
	}
	d.Type = union(d.Bands)
	if len(bands) > 1 && slices.ContainsFunc(bands, func(n *node) bool { return n.child("MaskBand") != nil }) {
		return nil, unsupported("a MaskBand for one of several bands")
	}
	if mask := cmp.Or(root.child("MaskBand"), bands[0].child("MaskBand")).child("VRTRasterBand"); mask != nil {
		d.Masked, bands = true, append(bands, mask)
	}
	d.describe(root, &p)
	if p.err != nil {
		return nil, p.err
	}
	return d, s.stack(bands)
}

// Band returns a band, from 0, or the mask.
func (d *Dataset) Band(i int) Band {
	if i == len(d.Bands) {
		return Band{}
	}
	return d.Bands[i]
}

func (d *Dataset) addBand(n *node, p *numbers) {
	t, err := typeNamed(cmp.Or(n.get("dataType"), "Byte"))
	p.err = cmp.Or(p.err, err)
	b := Band{Type: t, Fill: p.number(n, "NoDataValue", 0), Colour: strings.ToLower(n.get("ColorInterp"))}
	if n.get("NoDataValue") != "" && !n.flag("HideNoDataValue") {
		b.Nodata = metadata.NoDataOf(n.get("NoDataValue"), b.Fill)
	}
	for i, e := range n.child("ColorTable").all("Entry") {
		part := func(name string, usual float64) uint16 { return 257 * uint16(p.within(e, name, usual, 0, 255)) }
		c := color.NRGBA64{R: part("c1", 0), G: part("c2", 0), B: part("c3", 0), A: part("c4", 255)}
		if b.Nodata == dtype.NodataOf(float64(i)) {
			c.A = math.MaxUint16 // GDAL makes it transparent only because it is missing
		}
		if t == dtype.Uint8 && i <= math.MaxUint8 || t == dtype.Uint16 && i <= math.MaxUint16 {
			b.Palette = append(b.Palette, c)
		}
	}
	d.Bands = append(d.Bands, b)
	d.describeBand(n, p)
}

// describeBand adds what the samples of the next band mean. n may be nil.
func (d *Dataset) describeBand(n *node, p *numbers) {
	d.Meta.Bands = append(d.Meta.Bands, metadata.GDALBand{
		Description: n.get("Description"), Unit: n.get("UnitType"), Scale: p.number(n, "Scale", 1), Offset: p.number(n, "Offset", 0), Items: d.items(n),
	})
	if cmp.Or(n.child("CategoryNames"), n.child("GDALRasterAttributeTable")) != nil {
		d.Notices.AddDropped("category names or attribute table dropped: the classes keep only their numbers")
		d.Notices = slices.Compact(d.Notices)
	}
}

// describe reads where the image lies.
func (d *Dataset) describe(root *node, p *numbers) {
	d.Meta.SRS, d.Meta.Items = root.get("SRS"), d.items(root)
	if wkt, code := metadata.CRSAsWKT(d.Meta.SRS); code != 0 && !strings.Contains(d.Meta.SRS, "[") {
		d.Meta.SRS, d.Corrections = wkt, []string{"EPSG code in GDAL's XML"}
	}
	if text := root.get("GeoTransform"); text != "" {
		parts := strings.SplitN(text, ",", 7)
		for _, part := range parts {
			d.Meta.Transform = append(d.Meta.Transform, p.parse("GeoTransform", part))
		}
		if len(parts) != 6 {
			p.err = cmp.Or(p.err, damaged("its GeoTransform does not have 6 numbers"))
		}
	}
	if root.child("GCPList") != nil {
		d.Notices.AddDropped("control points dropped: only the GeoTransform of GDAL's XML is read")
	}
	if root.child("SRS").child("coordinateEpoch") != nil {
		d.Notices.AddDropped("coordinate epoch dropped: only the CRS of GDAL's XML is read")
	}
}

// items returns the names and values of the default domain of metadata.
func (d *Dataset) items(n *node) (items [][2]string) {
	for _, m := range n.all("Metadata") {
		switch domain := m.get("domain"); domain {
		case "":
			for _, item := range m.all("MDI") {
				items = append(items, [2]string{item.get("key"), item.text})
			}
		case "RPC", "GEOLOCATION":
			d.Notices.AddDropped("%s metadata dropped: only the GeoTransform of GDAL's XML is read", domain)
		}
	}
	return items
}

// typeNamed returns the type that holds the samples of one of GDAL's types.
func typeNamed(name string) (dtype.Type, error) {
	lower := strings.ToLower(name)
	t, ok := dtype.Parse(cmp.Or(map[string]string{"byte": "uint8", "float16": "float32"}[lower], lower))
	if !ok {
		return 0, unsupported("samples of type %.20s", name)
	}
	return t, nil
}

// holds reports whether t has all samples of another type.
func holds(t, other dtype.Type) bool {
	holdsKind := t.IsFloat() || !other.IsFloat() && (t.IsSigned() || !other.IsSigned())
	return t == other || t.Bytes() > other.Bytes() && holdsKind
}

// union returns the smallest type that holds the samples of all bands, or Float64 if there is none.
func union(bands []Band) dtype.Type {
	for _, t := range [...]dtype.Type{dtype.Uint8, dtype.Int8, dtype.Uint16, dtype.Int16, dtype.Uint32, dtype.Int32, dtype.Float32, dtype.Uint64, dtype.Int64} {
		if !slices.ContainsFunc(bands, func(b Band) bool { return !holds(t, b.Type) }) {
			return t
		}
	}
	return dtype.Float64
}
