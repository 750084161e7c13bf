package zarr

import (
	"encoding/binary"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"

	"halorun/internal/codec/pyramid"
	"halorun/internal/metadata"
)

// levelKeys are the attributes that levelAttributes may give.
var levelKeys = []string{
	"_ARRAY_DIMENSIONS", "_CRS", "GeoTransform", "crs", "transform", "axis",
	"scale_factor", "scales", "add_offset", "offsets", "units", "long_name", "_FillValue", "calendar",
}

// asCodes turns OGC's URL of a CRS into EPSG:N or EPSG:N+M, since PROJ does not take all such URLs.
var asCodes = strings.NewReplacer("http://www.opengis.net/def/crs-compound?1=", "",
	"&2=http://www.opengis.net/def/crs/EPSG/0/", "+", "http://www.opengis.net/def/crs/EPSG/0/", "EPSG:")

// dimensions returns the names of a level's axes for GDAL and xarray, for which one name has one length.
func (w *Writer) dimensions(level int) []string {
	names, _, _, _ := w.shapes(level)
	first := len(names) - 2
	if w.layout.Depth(level) < w.layout.Depth(0) {
		first--
	}
	for i := first; level > 0 && i < len(names); i++ {
		names[i] += strconv.Itoa(level)
	}
	return names
}

// levelTransform returns the geotransform of a level, or nil.
func (w *Writer) levelTransform(g metadata.GDAL, level int) []float64 {
	t, size := g.Transform, w.layout.Levels[level]
	if t == nil {
		return nil
	}
	wider, higher := float64(w.Width)/float64(size.Width), float64(w.Height)/float64(size.Height)
	return []float64{t[0], t[1] * wider, t[2] * higher, t[3], t[4] * wider, t[5] * higher}
}

// fillForXarray returns the value of missing samples as xarray has it in Zarr 3: floating point is a float64 in Base64.
func (w *Writer) fillForXarray() any {
	if w.Type.IsFloat() {
		return binary.LittleEndian.AppendUint64(nil, math.Float64bits(w.Type.At(w.fill, 0)))
	}
	return w.nodata()
}

// levelAttributes says what w.Geo and the nodata value say, in the ways of GDAL and xarray.
func (w *Writer) levelAttributes(g metadata.GDAL, level int) jsonObject {
	o := jsonObject{}
	if w.Zarr2 {
		o["_ARRAY_DIMENSIONS"] = w.dimensions(level)
	}
	if strings.HasPrefix(g.SRS, "http:") {
		o["_CRS"] = jsonObject{"url": g.SRS}
	} else if g.SRS != "" {
		o["_CRS"] = jsonObject{"wkt": g.SRS}
	}
	if g.SRS != "" { // for rioxarray, as is the attribute transform
		o["crs"] = asCodes.Replace(g.SRS)
	}
	if t := w.levelTransform(g, level); t != nil {
		o["GeoTransform"], o["transform"] = strings.Trim(fmt.Sprint(t), "[]"), []float64{t[1], t[2], t[0], t[4], t[5], t[3]}
	}
	if nodata := w.nodata(); nodata != nil {
		o["nodata"] = nodata
		if !w.Zarr2 { // xarray takes the fill value only in Zarr 2
			o["_FillValue"] = w.fillForXarray()
		}
	}
	var scales, offsets, units, names []any
	for _, b := range g.Bands {
		scales, offsets, units, names = append(scales, b.Scale), append(offsets, b.Offset), append(units, b.Unit), append(names, b.Description)
	}
	set := func(values []any, usual any, forAll, forEach string) {
		switch {
		case slices.ContainsFunc(values, func(v any) bool { return v != values[0] }):
			o[forEach] = values
		case values[0] != usual:
			o[forAll] = values[0]
		}
	}
	set(scales, 1.0, "scale_factor", "scales")
	set(offsets, 0.0, "add_offset", "offsets")
	if o["scales"] != nil || o["offsets"] != nil { // GDAL would apply one without the other
		o["scales"], o["offsets"] = scales, offsets
		delete(o, "scale_factor")
		delete(o, "add_offset")
	}
	set(units, "", "units", "units")
	set(names, "", "long_name", "long_name")
	if o["long_name"] != nil && len(names) > 1 { // one text would name the whole array
		o["long_name"] = names
	}
	return o
}

// coordinateFiles returns the arrays from which GDAL and xarray georeference a level. In Zarr 3, OME wants
// all levels to have the same dimensions, so only level 0 gets them.
func (w *Writer) coordinateFiles(g metadata.GDAL, level int) (files []pyramid.Entry) {
	t, size, names := w.levelTransform(g, level), w.layout.Levels[level], w.dimensions(level)
	if t == nil || t[2] != 0 || t[4] != 0 || !w.Zarr2 && level > 0 {
		return nil
	}
	for i, count := range []int{size.Width, size.Height} {
		name, centres := names[len(names)-1-i], make([]float64, count)
		for k := range centres {
			centres[k] = t[3*i] + float64((float64(k)+0.5)*t[1+4*i])
		}
		values, _ := binary.Append(nil, binary.LittleEndian, centres) // they have a fixed size
		files = append(files, pyramid.Entry{Name: name + "/0", Content: values})
		for _, file := range coordinateMetadata[w.Zarr2] {
			files = append(files, pyramid.Entry{Name: name + file[0], Content: fmt.Appendf(nil, file[1], count, name, "XY"[i])})
		}
	}
	return files
}

// coordinateMetadata has the names and texts of the files that describe coordinates, by Output.Zarr2. The texts are formats
// for their count, their name and the letter of their axis.
var coordinateMetadata = map[bool][][2]string{
	true: {
		{"/.zattrs", `{"_ARRAY_DIMENSIONS": [%[2]q], "axis": "%c"}`},
		{"/.zarray", `{"zarr_format": 2, "shape": [%[1]d], "chunks": [%[1]d], "dtype": "<f8",
  "compressor": null, "fill_value": null, "order": "C", "filters": null}`},
	},
	false: {{"/zarr.json", `{"zarr_format": 3, "node_type": "array", "shape": [%[1]d], "data_type": "float64", "fill_value": "NaN",
  "chunk_grid": {"name": "regular", "configuration": {"chunk_shape": [%[1]d]}},
  "chunk_key_encoding": {"name": "v2", "configuration": {"separator": "."}},
  "codecs": [{"name": "bytes", "configuration": {"endian": "little"}}], "dimension_names": [%q], "attributes": {"axis": "%c"}}`}},
}

// repeatsTransform reports whether coordinates of an OME-Zarr 0.5 are described as coordinateFiles does it, so that their
// chunk is not worth a request. xarray describes them in another way when it writes them.
func (c *conventionReader) repeatsTransform(n *node) bool {
	return c.group != nil && c.array.Attributes.hasAny("GeoTransform") && n.Keys.Name == "v2" && len(n.Attributes) == 1
}
