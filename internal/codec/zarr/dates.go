package zarr

import (
	"cmp"
	"encoding/binary"
	"errors"
	"math"
	"path"
	"slices"
	"strings"

	"halorun/internal/codec/pyramid"
	"halorun/internal/metadata"
	"halorun/internal/portable"
	"halorun/kernels/dtype"
)

// coordinatesKey is the attribute in which xarray names the coordinates that are not dimensions.
const coordinatesKey = "coordinates"

// IsTime reports whether a dimension of that name is one of time.
func IsTime(name string) bool { return axisName{Name: name}.role() == timeRole }

// findTime makes a dimension of unknown meaning that of time, if it has dates.
func (c *conventionReader) findTime() {
	if c.given != "" || len(c.names) < 3 || slices.ContainsFunc(c.names, func(a axisName) bool { return a.role() == timeRole }) {
		return
	}
	for i, a := range c.names[:len(c.names)-2] {
		if a.role() != otherRole {
			continue
		}
		if n, _ := c.variable(a.Name); n != nil && n.timeUnit() != "" {
			c.names[i].Type = "time"
			c.addCorrection("stated time of Zarr")
			return
		}
	}
}

// timeNames returns the names of the variables that may say when an array's samples were taken, without dimensions.
func (n *node) timeNames() []string {
	var names string
	n.Attributes.get(coordinatesKey, &names)
	return slices.DeleteFunc(strings.Fields(names), func(name string) bool { return !IsTime(name) })
}

// readTimes sets the coordinates of the axis of time, from the variable of its dimension or from one of some names.
func (c *conventionReader) readTimes(names []string) {
	count := 1
	if i := slices.IndexFunc(c.Axes, func(a Axis) bool { return a.role == timeRole }); i >= 0 {
		count = c.Axes[i].Size
		if c.names != nil {
			names = []string{c.names[c.Axes[i].index].Name}
		}
	}
	for _, name := range names {
		n, err := c.variable(name)
		if n != nil && (n.timeUnit() != "" || c.group != nil) {
			c.times, err = c.timesIn(*n, count)
		}
		if !c.checkOrRecord("dates dropped", err) || c.times != nil {
			return
		}
	}
}

// numpyUnits has the words of CF for the units of NumPy's datetime64.
var numpyUnits = map[string]string{
	"D": "days", "h": "hours", "m": "minutes", "s": "seconds", "ms": "milliseconds", "us": "microseconds", "ns": "nanoseconds",
}

// timeUnit returns the unit of an array of dates, as in metadata.Coordinates, or "".
func (n *node) timeUnit() string {
	var unit string
	if n.Attributes.get("units", &unit); strings.Contains(unit, " since ") {
		return unit
	}
	_, unit, _ = strings.Cut(strings.TrimRight(string(n.Dtype), `]"`), "<M8[")
	if n.Type.Name == "numpy.datetime64" {
		n.Type.Configuration.get("unit", &unit)
	}
	if word := numpyUnits[unit]; word != "" {
		return word + " since 1970-01-01"
	}
	return ""
}

// timesIn reads an array with count times. One time may also be a scalar.
func (c *conventionReader) timesIn(n node, count int) (*metadata.Coordinates, error) {
	all, open := &metadata.Coordinates{Unit: n.timeUnit()}, c.open
	n.Attributes.get("calendar", &all.Calendar)
	if !n.Attributes.get("units", &all.Unit) {
		n.Dtype, n.Type.Name, n.Fill = []byte(`"<i8"`), "int64", nil
		all.Calendar = "proleptic_gregorian"
	}
	if len(n.Shape) == 0 {
		n.Shape, n.Chunks = []int{1}, []int{1}
		n.Grid.Configuration = object{"chunk_shape": []byte("[1]")}
		open = func(name string) (File, error) {
			if strings.HasSuffix(name, "/c/0") { // the chunk of a scalar has no number
				name = path.Dir(name)
			}
			return c.open(name)
		}
	}
	files, err := n.vectorFiles(open, count)
	if err != nil {
		return nil, err
	}
	const mostChunks = 4096 // every process reads them all
	if (count-1)/files.chunk[0] >= mostChunks || files.Size != files.Type.Bytes() {
		return nil, unsupportedf("type %s, or more than %d chunks", files.Name, mostChunks)
	}
	err = files.eachChunk(mostChunks, func(at int, values []byte) {
		for i := range min(files.chunk[0], count-at) {
			all.Values = append(all.Values, files.numberAt(values, i))
		}
	})
	if err != nil {
		return nil, err
	}
	isMissing := func(v float64) bool {
		return !portable.IsFinite(v) || (files.Type == dtype.Int64 && v == math.MinInt64)
	}
	if slices.ContainsFunc(all.Values, isMissing) {
		return nil, errors.New("some of them are missing")
	}

	factor := 1.0 // datetime64 may count in multiples of its unit
	n.Type.Configuration.get("scale_factor", &factor)
	for i := range all.Values {
		all.Values[i] *= factor
	}
	return all, nil
}

// timeFiles returns the array t, from which xarray takes the dates or times. Without that axis, it is a scalar.
func (w *Writer) timeFiles() []pyramid.Entry {
	c := w.Axes.T.Coordinates
	if c == nil {
		return nil
	}
	shape, names := []int{}, []string{}
	if w.has('t') {
		shape, names = []int{len(c.Values)}, []string{"t"}
	}
	attributes := jsonObject{"units": c.Unit}
	if c.AreDates() {
		attributes["calendar"] = cmp.Or(c.Calendar, "standard")
	}
	values, _ := binary.Append(nil, binary.LittleEndian, c.Values) // they have a fixed size

	files := []pyramid.Entry{{Name: "t/0", Content: values}}
	if w.Zarr2 {
		attributes["_ARRAY_DIMENSIONS"] = names
		return append(files, jsonFile("t/.zattrs", attributes), jsonFile("t/.zarray", jsonObject{
			"zarr_format": 2, "shape": shape, "chunks": shape, "dtype": "<f8", "compressor": nil, "fill_value": nil, "order": "C", "filters": nil,
		}))
	}
	return append(files, jsonFile("t/zarr.json", jsonObject{
		"zarr_format": 3, "node_type": "array", "shape": shape, "data_type": "float64", "fill_value": "NaN",
		"chunk_grid": named("regular", jsonObject{"chunk_shape": shape}), "chunk_key_encoding": named("v2", jsonObject{"separator": "."}),
		"codecs": []any{named("bytes", jsonObject{"endian": "little"})}, "dimension_names": names, "attributes": attributes,
	}))
}
