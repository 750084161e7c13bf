package zarr

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"path"
	"slices"
	"strconv"
	"strings"

	"halorun/internal/codec/metadata"
	"halorun/internal/notice"
	"halorun/kernels/dtype"
)

// perBand returns the first of the attributes that exists, as a value for each band. It has one for all, or a list.
func perBand[T any](c *conventions, n *node, usual T, keys ...string) []T {
	for _, key := range keys {
		var one T
		var all []T
		switch {
		case n.Attributes.get(key, &one):
			return slices.Repeat([]T{one}, c.Bands)
		case n.Attributes.get(key, &all) && len(all) == c.Bands:
			return all
		case len(all) > 0 && !slices.ContainsFunc(all, func(v T) bool { return any(v) != any(all[0]) }) && n.Attributes.get(key, &all):
			return slices.Repeat(all[:1], c.Bands) // xarray keeps the whole list when it selects bands
		case n.Attributes.get(key, new(any)):
			c.ignored.Addf("the attribute %s was ignored: it does not have one valid value, or one for each band", key)
		}
	}
	return slices.Repeat([]T{usual}, c.Bands)
}

// bands returns what the bands of an array measure.
func (c *conventions) bands(n *node) (bands []metadata.GDALBand) {
	scales, offsets := perBand(c, n, 1.0, "scale_factor", "scales"), perBand(c, n, 0.0, "add_offset", "offsets")
	if slices.Contains(scales, 0) {
		c.ignored.Addf("the scale and the offset were ignored: the scale is 0")
		scales, offsets = slices.Repeat([]float64{1}, c.Bands), make([]float64, c.Bands)
	}
	units, names := perBand(c, n, "", "units"), c.bandNames(n)
	for i := range c.Bands {
		bands = append(bands, metadata.GDALBand{Description: printable(names[i]), Unit: printable(units[i]), Scale: scales[i], Offset: offsets[i]})
	}
	return bands
}

// printable limits a text, which every band may repeat, and removes what XML cannot hold.
func printable(text string) string {
	const most = 256
	text = strings.ToValidUTF8(text[:min(len(text), most)], "")
	return strings.Map(func(r rune) rune { return max(r, ' ') }, text)
}

// bandNames takes the coordinates of the bands if they are texts, and otherwise long_name.
func (c *conventions) bandNames(n *node) []string {
	if c.band >= 0 && c.names != nil && c.names[c.band].mayHaveCoordinates() {
		var names []string
		labels, err := c.variable(c.names[c.band].Name)
		if labels != nil && slices.Equal(labels.Shape, []int{c.Bands}) {
			names, err = c.strings(*labels)
		}
		if c.check("the names of the bands were dropped", err) && names != nil {
			return names
		}
		if labels != nil && labels.Attributes.hasAny("units") { // such as wavelengths
			c.ignored.Addf("the coordinates of the bands were ignored: only texts become names")
		}
	}
	if c.Bands > 1 && n.Attributes.get("long_name", new(string)) { // it names the variable
		return make([]string, c.Bands)
	}
	return perBand(c, n, "", "long_name")
}

// varyingTexts is the codec of texts without a fixed length. A chunk has their count, and then the length and the bytes of each.
const varyingTexts = "vlen-utf8"

// strings returns the values of an array of texts with a value for each band, or nil for an array of something else.
func (c *conventions) strings(n node) (all []string, err error) {
	kind, size := strings.Trim(string(n.Dtype), `"`)+n.Type.Name, 0
	if digits, ok := strings.CutPrefix(kind, "<U"); ok {
		size, _ = strconv.Atoi(digits)
		size = 4 * min(size, maxCoordinateBytes)
	} else if kind == "fixed_length_utf32" {
		n.Type.Configuration.get("length_bytes", &size)
	} else if kind == "string" || len(n.Filters) == 1 && n.Filters[0].ID == varyingTexts {
		kind, size = varyingTexts, 4
		n.Filters = nil
		c.correct("names of bands in Zarr")
	} else if strings.Contains(kind, "bytes") || strings.ContainsAny(kind, "OSU") {
		return nil, unsupportedf("type %.40q; convert them with astype(str)", kind)
	}
	if size < 4 || size > 4<<10 {
		return nil, nil
	}
	n.Dtype, n.Type.Name, n.Fill = []byte(`"|u1"`), "uint8", nil // the chunks are found as those of numbers
	files, err := n.chunkFiles(c.open, 1)
	if err != nil {
		return nil, err
	}
	files.Name = kind
	files.Size, files.fill = size, make([]byte, size)
	err = files.eachChunk(func(_ int, values []byte) {
		if kind == varyingTexts {
			for at := 8; at <= len(values); at += 4 {
				from := at
				if at += int(binary.LittleEndian.Uint32(values[at-4:])); at <= len(values) {
					all = append(all, string(values[from:at]))
				}
			}
			return
		}
		for value := range slices.Chunk(values, size) {
			letters := make([]rune, size/4)
			_, _ = binary.Decode(value, binary.LittleEndian, letters) // the sizes fit
			all = append(all, strings.TrimRight(string(letters), "\x00"))
		}
	})
	if len(all) < c.Bands || len(all)%files.chunk[0] != 0 {
		return nil, cmp.Or(err, errors.New("their chunks are damaged or too many"))
	}
	return all, err
}

// nodataOf returns the value for missing samples that JSON gives, or "".
func nodataOf(value []byte) dtype.Nodata {
	text := strings.Trim(string(value), `"`)
	if v, err := strconv.ParseFloat(text, 64); err == nil {
		return metadata.NoDataOf(text, v)
	}
	return ""
}

// nodata returns the value for missing samples from attributes of Halorun, rioxarray or xarray.
func (n *node) nodata() dtype.Nodata {
	return cmp.Or(nodataOf(n.Attributes["nodata"]), nodataOf(n.Attributes["_FillValue"]))
}

// nodata returns the value for missing samples of a plain array. Every array has a fill value, so that counts only
// where GDAL and xarray use it for nothing else.
func (c *conventions) nodata(n *node, hasCRS bool) dtype.Nodata {
	stated, fill := nodataOf(n.Attributes["_FillValue"]), nodataOf(n.Fill)
	var coded []byte
	if n.Attributes.get("_FillValue", &coded) && stated == "" && len(coded) == 8 { // xarray's floating point in Zarr 3
		stated = dtype.NodataOf(math.Float64frombits(binary.LittleEndian.Uint64(coded)))
	}
	if stated == "" && n.Attributes.get("_FillValue", new(any)) && c.Name != "bool" {
		c.ignored.Addf("the attribute _FillValue was ignored: it is not a number")
	}
	all := []dtype.Nodata{nodataOf(n.Attributes["nodata"]), stated, "", nodataOf(n.Attributes["missing_value"])}
	v, isNumber := fill.Value()
	if n.Format == 2 && n.hasDimensions() && isNumber && (v != 0 || hasCRS) && !c.isLevel() {
		all[2] = fill
	}
	for i, one := range all { // _Unsigned holds for these, too
		if _, ok := one.In(c.Type); !ok && one != "" && slices.Contains(c.Corrections, signCorrection) {
			v, _ := one.Value()
			all[i] = dtype.NodataOf(v - math.Copysign(math.Ldexp(1, 8*c.Size), v))
		}
	}
	nodata := cmp.Or(all...)
	own, _ := nodata.In(c.Type)
	for _, other := range all {
		if v, ok := other.In(c.Type); ok && v == v && v != own {
			c.ignored.Add(notice.Of("the Zarr has two values for missing samples; %s was taken, not %s", nodata, other).
				Use("nodata", "{} chooses another"))
			break
		}
	}
	if nodata == "" && n.Format == 3 && n.Attributes["_CRS"] != nil && v == v && v != 0 {
		c.Notices.Add(notice.Of("the fill value %s of a Zarr 3 counts as an ordinary sample", fill).
			Use(fmt.Sprint("nodata=", fill), "if it marks missing ones, add {}"))
	}
	return nodata
}

// isLevel reports whether the array lies in an OME-Zarr.
func (c *conventions) isLevel() bool {
	return strings.Contains(string(c.groupAt(path.Join(c.array.folder, "..")).ome()["multiscales"]), `"datasets"`)
}

// noteUnused names what CF, GeoZarr and xarray state about a plain array beyond g. It opens no file.
func (c *conventions) noteUnused(g metadata.GDAL) {
	own := c.array.Attributes
	note := func(why string, keys ...string) {
		for _, key := range keys {
			if own.hasAny(key) {
				c.ignored.Addf("the attribute %s was ignored: %s", key, why)
			}
		}
	}
	note("samples beyond it count as valid, as in xarray", "valid_range", "valid_min", "valid_max")
	note("the samples count as plain numbers", "flag_meanings")
	if nodataOf(own["missing_value"]) == "" {
		note("it is not one number", "missing_value")
	}
	if g.Transform == nil {
		note("a grid needs spatial:transform or coordinates", "spatial:bbox", "proj:bbox", "transform")
		if strings.Contains(own.word("coordinates"), "lon") {
			note("longitudes and latitudes of single pixels give no grid", "coordinates")
		}
	}
	for _, a := range c.Axes {
		switch {
		case a.Size == 1 || c.names == nil:
		case a.Name == "variable": // of xarray's to_dataarray
			c.ignored.Add(notice.Of(`the names along "variable" were ignored: that dimension gives pages`).
				Use("axes", "{} with c in its place, such as cyx, gives bands with these names"))
		case c.known[c.array.beside(c.names[c.y].Name)] != nil: // the rows have coordinates
			c.ignored.Addf("any coordinates along %.40q were ignored: the pages get no step from them", c.names[a.index].Name)
		}
	}
}
