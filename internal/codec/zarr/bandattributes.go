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

	"halorun/internal/metadata"
	"halorun/internal/notice"
	"halorun/kernels/dtype"
)

// attributePerBand returns one value for each band, from the first valid attribute among keys. An
// attribute holds a single value for all bands, or a list. Without one, all bands get fallback.
func attributePerBand[T any](c *conventionReader, n *node, fallback T, keys ...string) []T {
	for _, key := range keys {
		var single T
		var list []T
		switch {
		case n.Attributes.get(key, &single):
			return slices.Repeat([]T{single}, c.Bands)
		case n.Attributes.get(key, &list) && len(list) == c.Bands:
			return list
		case len(list) > 0 && !slices.ContainsFunc(list, func(v T) bool { return any(v) != any(list[0]) }) && n.Attributes.get(key, &list):
			return slices.Repeat(list[:1], c.Bands) // xarray keeps the whole list when it selects bands
		case n.Attributes.get(key, new(any)):
			c.ignored.Addf("the attribute %s was ignored: it does not have one valid value, or one for each band", key)
		}
	}
	return slices.Repeat([]T{fallback}, c.Bands)
}

// readBands returns the name, unit, scale and offset of each band of an array.
func (c *conventionReader) readBands(n *node) (bands []metadata.GDALBand) {
	scales, offsets := attributePerBand(c, n, 1.0, "scale_factor", "scales"), attributePerBand(c, n, 0.0, "add_offset", "offsets")
	if slices.Contains(scales, 0) {
		c.ignored.Addf("the scale and the offset were ignored: the scale is 0")
		scales, offsets = slices.Repeat([]float64{1}, c.Bands), make([]float64, c.Bands)
	}
	units, names := attributePerBand(c, n, "", "units"), c.bandNames(n)
	for i := range c.Bands {
		bands = append(bands, metadata.GDALBand{Description: printable(names[i]), Unit: printable(units[i]), Scale: scales[i], Offset: offsets[i]})
	}
	return bands
}

// printable truncates a text, removes invalid UTF-8, and replaces control characters, which XML
// cannot hold, with spaces. The length is limited because every band may repeat the text.
func printable(text string) string {
	const maxBytes = 256
	text = strings.ToValidUTF8(text[:min(len(text), maxBytes)], "")
	return strings.Map(func(r rune) rune { return max(r, ' ') }, text)
}

// bandNames returns a name, or "", for each band. The names come from the coordinate array of the
// band axis (the sibling array named after that axis) if it holds strings, and otherwise from the
// attribute long_name.
func (c *conventionReader) bandNames(n *node) []string {
	if c.band >= 0 && c.names != nil && c.names[c.band].mayHaveCoordinates() {
		var names []string
		nameArray, err := c.variable(c.names[c.band].Name)
		if nameArray != nil && slices.Equal(nameArray.Shape, []int{c.Bands}) {
			names, err = c.readStrings(*nameArray)
		}
		if c.checkOrRecord("the names of the bands were dropped", err) && names != nil {
			return names
		}
		if nameArray != nil && nameArray.Attributes.hasAny("units") { // such as wavelengths
			c.ignored.Addf("the coordinates of the bands were ignored: only texts become names")
		}
	}
	if c.Bands > 1 && n.Attributes.get("long_name", new(string)) { // one long_name names the array, not a band
		return make([]string, c.Bands)
	}
	return attributePerBand(c, n, "", "long_name")
}

// vlenUTF8 is the codec of variable-length strings. A chunk holds their count, and then the length
// and bytes of each. The count and lengths are little-endian uint32.
const vlenUTF8 = "vlen-utf8"

// readStrings decodes an array with one string for each band. It returns nil if the array does not
// hold strings, or if their fixed size exceeds 4 KiB.
func (c *conventionReader) readStrings(n node) (texts []string, err error) {
	typeName, valueBytes := strings.Trim(string(n.Dtype), `"`)+n.Type.Name, 0
	if digits, ok := strings.CutPrefix(typeName, "<U"); ok { // NumPy: that many UTF-32 characters
		valueBytes, _ = strconv.Atoi(digits)
		valueBytes = 4 * min(valueBytes, maxCoordinateBytes)
	} else if typeName == "fixed_length_utf32" {
		n.Type.Configuration.get("length_bytes", &valueBytes)
	} else if typeName == "string" || len(n.Filters) == 1 && n.Filters[0].ID == vlenUTF8 {
		typeName, valueBytes = vlenUTF8, 4
		n.Filters = nil
		c.addCorrection("names of bands in Zarr")
	} else if strings.Contains(typeName, "bytes") || strings.ContainsAny(typeName, "OSU") { // NumPy: object, bytes, Unicode
		return nil, unsupportedf("type %.40q; convert them with astype(str)", typeName)
	}
	if valueBytes < 4 || valueBytes > 4<<10 {
		return nil, nil
	}
	n.Dtype, n.Type.Name, n.Fill = []byte(`"|u1"`), "uint8", nil // chunkFiles accepts only numeric types
	files, err := n.chunkFiles(c.open, 1)
	if err != nil {
		return nil, err
	}
	files.Name = typeName
	files.Size, files.fill = valueBytes, make([]byte, valueBytes)
	order := binary.ByteOrder(binary.LittleEndian)
	if files.Big {
		order = binary.BigEndian
	}
	err = files.eachChunk(maxCoordinateChunks, func(_ int, values []byte) {
		if typeName == vlenUTF8 {
			for at := 8; at <= len(values); at += 4 { // 8 skips the count and the first length
				from := at
				if at += int(binary.LittleEndian.Uint32(values[at-4:])); at <= len(values) {
					texts = append(texts, string(values[from:at]))
				}
			}
			return
		}
		for value := range slices.Chunk(values, valueBytes) {
			letters := make([]rune, valueBytes/4)
			_, _ = binary.Decode(value, order, letters) // the sizes fit
			texts = append(texts, strings.TrimRight(string(letters), "\x00"))
		}
	})
	if len(texts) < c.Bands || len(texts)%files.chunk[0] != 0 {
		return nil, cmp.Or(err, errors.New("their chunks are damaged or too many"))
	}
	return texts, err
}

// parseNodata parses a JSON number, quoted or not, as a nodata value. It returns "" for anything
// else.
func parseNodata(value []byte) dtype.Nodata {
	text := strings.Trim(string(value), `"`)
	if v, err := strconv.ParseFloat(text, 64); err == nil {
		return metadata.NoDataOf(text, v)
	}
	return ""
}

// nodata returns the value for missing samples from attributes of Halorun, rioxarray or xarray.
func (n *node) nodata() dtype.Nodata {
	return cmp.Or(parseNodata(n.Attributes["nodata"]), parseNodata(n.Attributes["_FillValue"]))
}

// chooseNodata returns the nodata value of a plain array, or "". In order of precedence, it comes
// from the attribute nodata, the attribute _FillValue, the array's fill value, or the attribute
// missing_value. Every array has a fill value, so it is used only where GDAL and xarray mean nodata
// by it: in Zarr 2 with named dimensions, outside OME-Zarr. A fill value of 0 also requires a CRS.
func (c *conventionReader) chooseNodata(n *node, hasCRS bool) dtype.Nodata {
	fillAttribute, fill := parseNodata(n.Attributes["_FillValue"]), parseNodata(n.Fill)
	var floatBytes []byte
	if n.Attributes.get("_FillValue", &floatBytes) && fillAttribute == "" && len(floatBytes) == 8 { // in Zarr 3, xarray writes a float64 as base64
		fillAttribute = dtype.NodataOf(math.Float64frombits(binary.LittleEndian.Uint64(floatBytes)))
	}
	if fillAttribute == "" && n.Attributes.get("_FillValue", new(any)) && c.Name != "bool" {
		c.ignored.Addf("the attribute _FillValue was ignored: it is not a number")
	}
	candidates := []dtype.Nodata{parseNodata(n.Attributes["nodata"]), fillAttribute, "", parseNodata(n.Attributes["missing_value"])}
	v, isNumber := fill.Value()
	if n.Format == 2 && n.hasXarrayDimensions() && isNumber && (v != 0 || hasCRS) && !c.isOMELevel() {
		candidates[2] = fill
	}
	for i, candidate := range candidates { // if _Unsigned changed the type, wrap them into its range
		if _, ok := candidate.In(c.Type); !ok && candidate != "" && slices.Contains(c.Corrections, signCorrection) {
			v, _ := candidate.Value()
			candidates[i] = dtype.NodataOf(v - math.Copysign(math.Ldexp(1, 8*c.Size), v))
		}
	}
	nodata := cmp.Or(candidates...)
	chosen, _ := nodata.In(c.Type)
	for _, other := range candidates {
		if v, ok := other.In(c.Type); ok && v == v && v != chosen {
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

// isOMELevel reports whether the array lies in an OME-Zarr.
func (c *conventionReader) isOMELevel() bool {
	return strings.Contains(string(c.groupAt(path.Join(c.array.folder, "..")).ome()["multiscales"]), `"datasets"`)
}

// noteIgnoredAttributes adds notices for the attributes and coordinates of CF, GeoZarr and xarray
// that Halorun does not apply. g is the result of readGeo. It opens no file.
func (c *conventionReader) noteIgnoredAttributes(g metadata.GDAL) {
	attributes := c.array.Attributes
	note := func(why string, keys ...string) {
		for _, key := range keys {
			if attributes.hasAny(key) {
				c.ignored.Addf("the attribute %s was ignored: %s", key, why)
			}
		}
	}
	note("samples beyond it count as valid, as in xarray", "valid_range", "valid_min", "valid_max")
	note("the samples count as plain numbers", "flag_meanings")
	if parseNodata(attributes["missing_value"]) == "" {
		note("it is not one number", "missing_value")
	}
	if g.Transform == nil {
		note("a grid needs spatial:transform or coordinates", "spatial:bbox", "proj:bbox", "transform")
		if strings.Contains(attributes.lowerText("coordinates"), "lon") {
			note("longitudes and latitudes of single pixels give no grid", "coordinates")
		}
	}
	for _, a := range c.Axes {
		switch {
		case a.Size == 1 || c.names == nil, a.role == timeRole && c.times != nil:
		case a.Name == "variable": // of xarray's to_dataarray
			c.ignored.Add(notice.Of(`the names along "variable" were ignored: that dimension gives pages`).
				Use("axes", "{} with c in its place, such as cyx, gives bands with these names"))
		case c.nodes[c.array.siblingPath(c.names[c.y].Name)] != nil: // the rows have coordinates
			c.ignored.Addf("any coordinates along %.40q were ignored: the pages get no step from them", c.names[a.index].Name)
		}
	}
}
