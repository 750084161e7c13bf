package zarr

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"math"
	"strconv"

	"halorun/internal/codec/pyramid"
	"halorun/internal/metadata"
	"halorun/kernels/dtype"
)

type jsonObject = map[string]any

// writtenAxis is an axis of the arrays.
type writtenAxis struct {
	name, kind string
	metadata.Axis
}

// axes returns the axes of a level. Its pixels cover the same ground as those of level 0, and a
// translation is the place of the first pixel's centre.
func (w *Writer) axes(level int) (axes []writtenAxis) {
	a, size := w.Axes, w.layout.Levels[level]
	if p := w.Parent; p != nil {
		a.X, a.Y = labelAxis(a.X, p.X, w.Width), labelAxis(a.Y, p.Y, w.Height)
		a.Z, a.T = labelAxis(a.Z, p.Z, p.Z.Size), labelAxis(a.T, p.T, p.T.Size)
	}
	reduced := func(a metadata.Axis, full, size int) metadata.Axis {
		step := cmp.Or(a.Step, 1)
		a.Size, a.Step = size, float64(step*(float64(full)/float64(size)))
		a.Origin += float64((a.Step - step) / 2)
		return a
	}
	if w.layout.Depths != nil {
		a.Z = reduced(a.Z, w.layout.Depth(0), w.layout.Depth(level))
	}
	for _, axis := range []writtenAxis{{"t", "time", a.T}, {"c", "channel", metadata.Axis{Size: len(a.Channels)}}, {"z", "space", a.Z}} {
		axis.Step, axis.Size = cmp.Or(axis.Step, 1), max(axis.Size, 1)
		if w.has(rune(axis.name[0])) {
			axes = append(axes, axis)
		}
	}
	return append(axes, writtenAxis{"y", "space", reduced(a.Y, w.Height, size.Height)}, writtenAxis{"x", "space", reduced(a.X, w.Width, size.Width)})
}

// Metadata implements pyramid.Folder.
func (w *Writer) Metadata(read pyramid.ReadFile) ([]pyramid.Entry, error) {
	channels, err := w.withWindows(0, func(channel int) ([]byte, error) {
		return read(w.Name(pyramid.Chunk{Level: len(w.layout.Levels) - 1}, channel))
	})
	if err != nil {
		return nil, err
	}
	return w.describe("image", channels), nil
}

func (w *Writer) describe(name string, channels []metadata.Channel) (files []pyramid.Entry) {
	g := metadata.Metadata{Geo: w.Geo}.GDAL(len(channels))
	for level := range w.layout.Levels {
		files = append(files, w.arrayFiles(g, level)...)
	}
	attributes, parts := jsonObject{}, map[string]jsonObject{"multiscales": w.multiscale(name)}
	if times := w.timeFiles(); times != nil {
		files, attributes[coordinatesKey] = append(files, times...), "t"
	}
	if w.RGB && w.Channels == len(channels) {
		attributes[rgbKey] = true
	}
	if nodata := w.nodata(); nodata != nil { // every array has a fill value, so that alone does not mark samples as missing
		attributes["nodata"] = nodata
	}
	if w.Geo != nil {
		attributes[tagsKey] = w.Geo
	}
	if w.Mask && w.Channels == len(channels) {
		attributes[maskKey] = true
	}
	if w.Labels { // the default of "source" fits, and ome-zarr-py follows a stated one in circles
		parts[labelKey] = jsonObject{"version": "0.5"}
		var legend object
		if json.Unmarshal([]byte(w.Legend), &legend) == nil {
			attributes[legendKey] = checksum(w.Legend)
		}
		for key, value := range legend {
			parts[labelKey][key] = value
		}
	}
	if w.Parent == nil && (!w.Labels || len(channels) > 1 || channels[0].Named()) { // napari takes no windows or colours for labels
		parts["omero"] = w.omero(channels)
	}
	ome := jsonObject{}
	for key, part := range parts {
		ome[key] = part
		if w.Zarr2 {
			part["version"] = "0.4"
		}
	}
	ome["multiscales"] = []any{parts["multiscales"]}
	return append(files, w.groupFiles("", ome, attributes)...)
}

// nodata returns the value of missing samples for JSON, or nil.
func (w *Writer) nodata() any {
	if _, ok := w.Nodata.In(w.Type); ok {
		return w.fillValue()
	} else if w.Axes.NoData != "" {
		return json.Number(w.Axes.NoData)
	}
	return nil
}

func jsonFile(name string, content jsonObject) pyramid.Entry {
	var text bytes.Buffer
	e := json.NewEncoder(&text)
	e.SetIndent("", "  ")
	e.SetEscapeHTML(false)
	_ = e.Encode(content) // all numbers are finite
	return pyramid.Entry{Name: name, Content: text.Bytes()}
}

// arrayFiles returns the metadata of a level. g is what w.Geo says.
func (w *Writer) arrayFiles(g metadata.GDAL, level int) (files []pyramid.Entry) {
	files = w.coordinateFiles(g, level)
	if !w.Zarr2 {
		array := w.zarr3Array(level)
		if w.Geo != nil || w.nodata() != nil {
			array["attributes"] = w.levelAttributes(g, level)
		}
		return append(files, jsonFile(fmt.Sprint(level, "/zarr.json"), array))
	}
	if w.Geo != nil || w.Axes.T.Coordinates != nil {
		files = append(files, jsonFile(fmt.Sprint(level, "/.zattrs"), w.levelAttributes(g, level)))
	}
	return append(files, jsonFile(fmt.Sprint(level, "/.zarray"), w.zarr2Array(level)))
}

// shapes returns the names of a level's axes, and the sizes of the array, its blocks and its chunks along them.
func (w *Writer) shapes(level int) (names []string, array, block, chunk []int) {
	for _, a := range w.axes(level) {
		names, array, block, chunk = append(names, a.name), append(array, a.Size), append(block, 1), append(chunk, 1)
	}
	size, perBlock := w.chunks(level)
	y := len(names) - 2
	if w.layout.Depths != nil {
		thick := w.layout.Slab(level, 0).Len()
		block[y-1], chunk[y-1] = thick, thick
	}
	return names, array, append(block[:y], size.Height, perBlock*size.Width), append(chunk[:y], size.Height, size.Width)
}

// named returns an extension of Zarr 3.
func named(name string, configuration jsonObject) jsonObject {
	return jsonObject{"name": name, "configuration": configuration}
}

func (w *Writer) zarr3Array(level int) jsonObject {
	plain := named("bytes", jsonObject{"endian": "little"})
	codecs := []any{plain}
	switch w.Compression {
	case "blosc":
		codecs = append(codecs, named("blosc", jsonObject{"cname": "zstd", "clevel": bloscLevel, "shuffle": "shuffle", "typesize": w.Type.Bytes(), "blocksize": 0}))
	case "zstd":
		codecs = append(codecs, named("zstd", jsonObject{"level": w.Level, "checksum": false}))
	case "gzip":
		codecs = append(codecs, named("gzip", jsonObject{"level": w.Level}))
	}
	names, array, block, chunk := w.shapes(level)
	return jsonObject{
		"zarr_format": 3, "node_type": "array", "shape": array, "data_type": w.Type, "fill_value": w.fillValue(), "dimension_names": names,
		"chunk_grid":         named("regular", jsonObject{"chunk_shape": block}),
		"chunk_key_encoding": named("default", jsonObject{"separator": "/"}),
		"codecs": []any{named("sharding_indexed", jsonObject{
			"chunk_shape": chunk, "codecs": codecs, "index_codecs": []any{plain, jsonObject{"name": "crc32c"}}, "index_location": "end",
		})},
	}
}

func (w *Writer) zarr2Array(level int) jsonObject {
	var compressor jsonObject
	if w.Compression == "blosc" {
		compressor = jsonObject{"id": "blosc", "cname": "zstd", "clevel": bloscLevel, "shuffle": 1, "blocksize": 0}
	} else if w.Compression != "none" {
		compressor = jsonObject{"id": w.Compression, "level": w.Level}
	}
	order := "<"
	if w.Type.Bytes() == 1 {
		order = "|"
	}
	_, array, _, chunk := w.shapes(level)
	fill := w.fillValue()
	if w.dense {
		fill = w.nodata()
	}
	return jsonObject{
		"zarr_format": 2, "shape": array, "chunks": chunk, "dtype": fmt.Sprintf("%s%.1s%d", order, w.Type, w.Type.Bytes()),
		"compressor": compressor, "fill_value": fill, "order": "C", "filters": nil, "dimension_separator": "/",
	}
}

func (w *Writer) fillValue() any {
	switch v := w.Type.At(w.fill, 0); {
	case w.Type == dtype.Uint64:
		return binary.LittleEndian.Uint64(w.fill)
	case w.Type == dtype.Int64:
		return int64(binary.LittleEndian.Uint64(w.fill))
	case math.IsNaN(v):
		return "NaN"
	case math.IsInf(v, 1):
		return "Infinity"
	case math.IsInf(v, -1):
		return "-Infinity"
	default:
		return v
	}
}

func (w *Writer) multiscale(name string) jsonObject {
	var axes, datasets []any
	for _, a := range w.axes(0) {
		axis := jsonObject{"name": a.name, "type": a.kind}
		if word, ok := unitWords[looseSymbol(a.Unit)]; ok {
			axis["unit"] = word
		}
		axes = append(axes, axis)
	}
	for level := range w.layout.Levels {
		var scale, translation []float64
		for _, a := range w.axes(level) {
			scale, translation = append(scale, clampToFinite(a.Step)), append(translation, clampToFinite(a.Origin))
		}
		datasets = append(datasets, jsonObject{"path": strconv.Itoa(level), "coordinateTransformations": []any{
			jsonObject{"type": "scale", "scale": scale}, jsonObject{"type": "translation", "translation": translation},
		}})
	}
	return jsonObject{"name": name, "axes": axes, "datasets": datasets}
}

// clampToFinite returns the nearest number that JSON has.
func clampToFinite(v float64) float64 { return max(-math.MaxFloat64, min(v, math.MaxFloat64)) }

const white = "FFFFFF"

func defaultColour(channel int) string {
	all := []string{"FF0000", "00FF00", "0000FF", "FF00FF", "00FFFF", "FFFF00"}
	return all[channel%len(all)]
}

func defaultChannelName(channel int) string { return fmt.Sprint("Channel ", channel) }

func (w *Writer) isAlpha(channel int) bool { return w.Alpha && channel%w.Channels == w.Channels-1 }

// colours returns the number of channels that are not alpha.
func (w *Writer) colours() int {
	n := len(w.Axes.Channels)
	if w.Alpha {
		n -= n / w.Channels
	}
	return n
}

// isRGB reports whether the image has three bands that are not known to be something else.
func (w *Writer) isRGB() bool {
	return w.colours() == 3 && w.Channels >= 3 && !w.Axes.Channels[0].Named() && metadata.AreRGB(w.Axes.Channels)
}

// labelled returns the channels, each with a name and a colour.
func (w *Writer) labelled(channels []metadata.Channel) (all []metadata.Channel) {
	for i, c := range channels {
		label, colour := defaultChannelName(i), defaultColour(i)
		if w.colours() == 1 {
			colour = white
		}
		if w.isAlpha(i) {
			label, c.Colour = "Alpha", white
		} else if w.isRGB() {
			label = [...]string{"Red", "Green", "Blue"}[i]
		}
		c.Name, c.Colour = cmp.Or(c.Name, label), cmp.Or(c.Colour, colour)
		all = append(all, c)
	}
	return all
}

// omero tells viewers how to show the channels.
func (w *Writer) omero(channels []metadata.Channel) jsonObject {
	const mostMixed = 6 // by the viewers in browsers
	var all []any
	for i, c := range w.labelled(channels) {
		least, most := w.Type.Range()
		if w.Type.IsFloat() {
			least, most = c.Window[0], c.Window[1]
		}
		all = append(all, jsonObject{
			"label": c.Name, "color": c.Colour, "active": !w.isAlpha(i) && i < mostMixed,
			"window": jsonObject{"min": least, "max": most, "start": c.Window[0], "end": c.Window[1]},
		})
	}
	return jsonObject{"channels": all, "rdefs": jsonObject{"model": "color", "defaultT": 0, "defaultZ": w.Axes.Z.Size / 2}}
}
