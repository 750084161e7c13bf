package zarr

import (
	"encoding/binary"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"halorun/internal/codec/metadata"
	"halorun/internal/codec/pyramid"
)

// levelKeys are the attributes that levelAttributes may give.
var levelKeys = []string{"_ARRAY_DIMENSIONS", "_CRS", "GeoTransform", "scale_factor", "scales", "add_offset", "offsets", "units", "long_name"}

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

// levelAttributes says what w.Geo says, in the ways of GDAL and xarray.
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
	if t := w.levelTransform(g, level); t != nil {
		o["GeoTransform"] = strings.Trim(fmt.Sprint(t), "[]")
	}
	if nodata := w.nodata(); nodata != nil {
		o["nodata"] = nodata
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

// coordinateFiles returns the arrays from which GDAL and xarray take the place of a level in Zarr 2. In Zarr 3,
// OME wants all levels to have the same dimensions.
func (w *Writer) coordinateFiles(g metadata.GDAL, level int) (files []pyramid.Entry) {
	t, size, names := w.levelTransform(g, level), w.layout.Levels[level], w.dimensions(level)
	if t == nil || t[2] != 0 || t[4] != 0 {
		return nil
	}
	for i, count := range []int{size.Width, size.Height} {
		name, centres := names[len(names)-1-i], make([]float64, count)
		for k := range centres {
			centres[k] = t[3*i] + float64((float64(k)+0.5)*t[1+4*i])
		}
		values, _ := binary.Append(nil, binary.LittleEndian, centres) // they have a fixed size
		files = append(files, pyramid.Entry{Name: name + "/0", Content: values},
			jsonFile(name+"/.zattrs", jsonObject{"_ARRAY_DIMENSIONS": []string{name}}),
			jsonFile(name+"/.zarray", jsonObject{
				"zarr_format": 2, "shape": []int{count}, "chunks": []int{count}, "dtype": "<f8",
				"compressor": nil, "fill_value": nil, "order": "C", "filters": nil,
			}))
	}
	return files
}
