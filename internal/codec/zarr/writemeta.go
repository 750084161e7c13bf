package zarr

import (
	"cmp"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"math"
	"strconv"

	"halorun/internal/codec/metadata"
	"halorun/internal/codec/pyramid"
	"halorun/kernels/dtype"
)

type jsonObject = map[string]any

// writtenAxis is an axis of the arrays.
type writtenAxis struct {
	name, kind string
	metadata.Axis
}

// axes returns those of a level. Its pixels cover the same ground as those of level 0, and a translation is
// the place of the first pixel's centre.
func (w *Writer) axes(level int) (axes []writtenAxis) {
	a, size := w.Axes, w.layout.Levels[level]
	for _, axis := range []writtenAxis{{"t", "time", a.T}, {"c", "channel", metadata.Axis{Size: len(a.Channels)}}, {"z", "space", a.Z}} {
		if axis.Step = cmp.Or(axis.Step, 1); axis.Size > 1 {
			axes = append(axes, axis)
		}
	}
	reduced := func(a metadata.Axis, full, size int) metadata.Axis {
		step := cmp.Or(a.Step, 1)
		a.Size, a.Step = size, float64(step*(float64(full)/float64(size)))
		a.Origin += float64((a.Step - step) / 2)
		return a
	}
	return append(axes, writtenAxis{"y", "space", reduced(a.Y, w.Height, size.Height)}, writtenAxis{"x", "space", reduced(a.X, w.Width, size.Width)})
}

// Metadata implements pyramid.Folder.
func (w *Writer) Metadata() (files []pyramid.Entry) {
	add := func(name string, content jsonObject) {
		text, _ := json.MarshalIndent(content, "", "  ") // all numbers are finite
		files = append(files, pyramid.Entry{Name: name, Content: append(text, '\n')})
	}
	for level := range w.layout.Levels {
		if w.Old {
			add(fmt.Sprint(level, "/.zarray"), w.oldArray(level))
		} else {
			add(fmt.Sprint(level, "/zarr.json"), w.array(level))
		}
	}
	levels, channels := w.multiscale(), w.omero()
	if w.Old {
		levels["version"], channels["version"] = "0.4", "0.4"
		add(".zgroup", jsonObject{"zarr_format": 2})
		add(".zattrs", jsonObject{"multiscales": []any{levels}, "omero": channels})
	} else {
		ome := jsonObject{"version": "0.5", "multiscales": []any{levels}, "omero": channels}
		add("zarr.json", jsonObject{"zarr_format": 3, "node_type": "group", "attributes": jsonObject{"ome": ome}})
	}
	return files
}

// shapes returns the names of a level's axes, and the sizes of the array, its blocks and its chunks along them.
func (w *Writer) shapes(level int) (names []string, array, block, chunk []int) {
	for _, a := range w.axes(level) {
		names, array, block, chunk = append(names, a.name), append(array, a.Size), append(block, 1), append(chunk, 1)
	}
	size, perBlock := w.chunks(level)
	y := len(names) - 2
	return names, array, append(block[:y], size.Height, perBlock*size.Width), append(chunk[:y], size.Height, size.Width)
}

func (w *Writer) array(level int) jsonObject {
	named := func(name string, configuration jsonObject) jsonObject {
		return jsonObject{"name": name, "configuration": configuration}
	}
	plain := named("bytes", jsonObject{"endian": "little"})
	codecs := []any{plain}
	switch w.Compression {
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

func (w *Writer) oldArray(level int) jsonObject {
	var compressor jsonObject
	if w.Compression != "none" {
		compressor = jsonObject{"id": w.Compression, "level": w.Level}
	}
	order := "<"
	if w.Type.Bytes() == 1 {
		order = "|"
	}
	_, array, _, chunk := w.shapes(level)
	return jsonObject{
		"zarr_format": 2, "shape": array, "chunks": chunk, "dtype": fmt.Sprintf("%s%.1s%d", order, w.Type, w.Type.Bytes()),
		"compressor": compressor, "fill_value": w.fillValue(), "order": "C", "filters": nil, "dimension_separator": "/",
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

// unitWords has OME-Zarr's words for units. Others are left out.
var unitWords = map[string]string{
	"pm": "picometer", "Å": "angstrom", "nm": "nanometer", "µm": "micrometer", "mm": "millimeter", "cm": "centimeter", "dm": "decimeter",
	"m": "meter", "km": "kilometer", "in": "inch", "inch": "inch", "ft": "foot", "yd": "yard", "mi": "mile",
	"fs": "femtosecond", "ps": "picosecond", "ns": "nanosecond", "µs": "microsecond", "ms": "millisecond", "s": "second",
	"min": "minute", "h": "hour", "d": "day",
}

func (w *Writer) multiscale() jsonObject {
	var axes, datasets []any
	for _, a := range w.axes(0) {
		axis := jsonObject{"name": a.name, "type": a.kind}
		if word, ok := unitWords[a.Unit]; ok {
			axis["unit"] = word
		}
		axes = append(axes, axis)
	}
	for level := range w.layout.Levels {
		var scale, translation []float64
		for _, a := range w.axes(level) {
			scale, translation = append(scale, bounded(a.Step)), append(translation, bounded(a.Origin))
		}
		datasets = append(datasets, jsonObject{"path": strconv.Itoa(level), "coordinateTransformations": []any{
			jsonObject{"type": "scale", "scale": scale}, jsonObject{"type": "translation", "translation": translation},
		}})
	}
	return jsonObject{"name": "image", "axes": axes, "datasets": datasets}
}

// bounded returns the nearest number that JSON has.
func bounded(v float64) float64 { return max(-math.MaxFloat64, min(v, math.MaxFloat64)) }

// omero tells viewers how to show the channels.
func (w *Writer) omero() jsonObject {
	colours := []string{"FF0000", "00FF00", "0000FF", "FF00FF", "00FFFF", "FFFF00"}
	shown := len(w.Axes.Channels)
	if w.Alpha {
		shown -= shown / w.Channels
	}
	if shown == 1 {
		colours = []string{"FFFFFF"}
	}
	var channels []any
	for i, c := range w.Axes.Channels {
		label, alpha := fmt.Sprint("Channel ", i), w.Alpha && i%w.Channels == w.Channels-1
		if alpha {
			label, c.Colour = "Alpha", "FFFFFF"
		} else if shown == 3 && w.Channels >= 3 {
			label = [...]string{"Red", "Green", "Blue"}[i]
		}
		if c.Window == [2]float64{} {
			c.Window[1] = w.Type.White()
		}
		least, most := w.Type.Range()
		if w.Type.IsFloat() {
			least, most = c.Window[0], c.Window[1]
		}
		channels = append(channels, jsonObject{
			"label": cmp.Or(c.Name, label), "color": cmp.Or(c.Colour, colours[i%len(colours)]), "active": !alpha && i < 6, // as many as viewers mix
			"window": jsonObject{"min": least, "max": most, "start": c.Window[0], "end": c.Window[1]},
		})
	}
	return jsonObject{"channels": channels, "rdefs": jsonObject{"model": "color", "defaultT": 0, "defaultZ": w.Axes.Z.Size / 2}}
}
