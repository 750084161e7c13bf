package raster

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"

	"halorun/internal/codec/nifti"
	"halorun/internal/metadata"
	"halorun/internal/scratch"
	"halorun/kernels/dtype"
)

// tinyFile is an input whose samples a test lists in full. In such a text, "|" separates planes,
// "/" rows, spaces pixels, and commas bands.
type tinyFile interface {
	put(t *testing.T, files map[string][]byte, name string)
}

// tinyFiles has inputs by their names.
type tinyFiles map[string]tinyFile

func (all tinyFiles) store(t *testing.T) *linkedFiles {
	s := &linkedFiles{files: map[string][]byte{}}
	for name, file := range all {
		file.put(t, s.files, "/in/"+name)
	}
	return s
}

// parseSamples returns the size and the planes of a text of samples.
func parseSamples(t *testing.T, text string, kind dtype.Type) (m metadata.Image, planes [][]byte) {
	m.Type = kind
	for plane := range strings.SplitSeq(text, "|") {
		var all []byte
		rows := strings.Split(plane, "/")
		for _, row := range rows {
			pixels := strings.Fields(row)
			m.Width, m.Height, m.Channels = len(pixels), len(rows), 1+strings.Count(pixels[0], ",")
			for sample := range strings.SplitSeq(strings.Join(pixels, ","), ",") {
				v, err := strconv.ParseFloat(sample, 64)
				if err != nil {
					t.Fatal(err)
				}
				all = append(all, kind.Sample(v)...)
			}
		}
		planes = append(planes, all)
	}
	return m, planes
}

// tinyText is the content of a file.
type tinyText string

func (f tinyText) put(_ *testing.T, files map[string][]byte, name string) { files[name] = []byte(f) }

// tinyTIFF is a TIFF, or an OME-TIFF if it has places.
type tinyTIFF struct {
	samples       string
	kind          dtype.Type
	nodata        dtype.Nodata
	alpha, masked bool // the last band is alpha, or becomes a mask
	labels        bool
	palette       metadata.Palette
	bands         []metadata.GDALBand
	items         [][2]string

	left, pixel float64 // it is a map if pixel is not 0
	crs         int

	places   metadata.Places
	channels []string
	block    int
}

func (f tinyTIFF) put(t *testing.T, files map[string][]byte, name string) {
	m, planes := parseSamples(t, f.samples, f.kind)
	m.Nodata, m.Alpha, m.Palette = f.nodata, f.alpha || f.masked, f.palette
	m.NotRGB = f.bands != nil
	if f.masked {
		m.Mask = metadata.MaskIsAlpha
	}

	g := metadata.GDAL{Bands: f.bands, Items: f.items}
	if f.pixel != 0 {
		g.Transform = []float64{f.left, f.pixel, 0, 0, 0, -f.pixel}
	}
	if f.crs == 4326 {
		g.SRS = `GEOGCS["",AUTHORITY["EPSG","4326"]]`
	} else if f.crs != 0 {
		g.SRS = fmt.Sprintf(`PROJCS["",AUTHORITY["EPSG","%d"]]`, f.crs)
	}
	m.Meta.Geo, _ = g.Tags()
	if f.labels {
		m.Meta, _ = m.Meta.WithLabelMark(Named("tiff").Writes.Meta)
	}

	o := Output{Image: m, Format: "tiff", Tiling: Tiling{Block: f.block}}
	series := along(1, 1, len(planes))
	if f.places != nil {
		last := f.places[len(f.places)-1]
		series.Places, series.Z.Size, series.T.Size, series.Names = f.places, last.Z+1, last.T+1, f.channels
		o.Format, o.Block = "ome-tiff", MinBlock
	}
	if len(planes) > 1 {
		o = stackOf([]Output{o}, series)
	}
	files[name] = encodeTiny(t, o, planes)
}

// encodeTiny returns the file of some planes of one size.
func encodeTiny(t *testing.T, o Output, planes [][]byte) []byte {
	o.Scratch = scratch.InMemory
	if err := o.Check(); err != nil {
		t.Fatal(err)
	}
	var file appendedFile
	w := NewWriter(t.Context(), &file, o, false)
	defer w.Abort()

	err := w.Begin()
	for i, plane := range planes {
		err = cmp.Or(err, w.WriteRows(i*o.Height, slices.Collect(slices.Chunk(plane, o.Width*o.PixelBytes()))))
	}
	if err := cmp.Or(err, w.Finish()); err != nil {
		t.Fatal(err)
	}
	return file.bytes
}

// bandsNamed returns bands without a scale.
func bandsNamed(names ...string) (bands []metadata.GDALBand) {
	for _, name := range names {
		bands = append(bands, metadata.GDALBand{Description: name, Scale: 1})
	}
	return bands
}

// tinyScan is a NIfTI.
type tinyScan struct {
	samples           string
	kind              dtype.Type
	voxels            metadata.Matrix // by default, cubes of 1 mm along RAS
	labels            bool
	unoriented        bool
	scale, offset     float64
	times, components int
}

// voxelsAt returns cubes of 1 mm along RAS, by the centre of the first one.
func voxelsAt(x, y, z float64) metadata.Matrix {
	return metadata.Matrix{{0: 1, 3: x}, {1: 1, 3: y}, {2: 1, 3: z}}
}

func (f tinyScan) put(t *testing.T, files map[string][]byte, name string) {
	m, planes := parseSamples(t, f.samples, f.kind)
	h := nifti.Header{Width: m.Width, Height: m.Height, Type: f.kind, Bands: m.Channels, Components: max(1, f.components)}
	h.Labels, h.Unoriented, h.Scale, h.Offset = f.labels, f.unoriented, cmp.Or(f.scale, 1), f.offset
	h.SetPlace(metadata.Affine{Matrix: cmp.Or(f.voxels, voxelsAt(0, 0, 0)), Unit: "mm", World: 1, Dimensions: 3})
	h.T.Size = max(1, f.times)
	h.Z.Size = len(planes) / h.T.Size / h.Components
	files[name] = append(h.Bytes(), slices.Concat(planes...)...)
}

// tinyZarr is an OME-Zarr with the axes t, z, y and x.
type tinyZarr struct {
	samples string
	kind    dtype.Type
	times   int
	step    [3]float64 // along z, y and x, in mm; it has no units without them
	origin  []float64  // may be nil
	deep    bool       // all planes share a chunk
	reduced string     // the samples of a level with pixels of twice the size
}

func (f tinyZarr) put(t *testing.T, files map[string][]byte, name string) {
	type object = map[string]any
	axes := []object{{"name": "t", "type": "time"}}
	for _, letter := range "zyx" {
		axes = append(axes, object{"name": string(letter), "type": "space"})
		if f.step[2] != 0 {
			axes[len(axes)-1]["unit"] = "millimeter"
		}
	}

	var datasets []object
	for level, samples := range slices.DeleteFunc([]string{f.samples, f.reduced}, func(s string) bool { return s == "" }) {
		step, factor := cmp.Or(f.step, [3]float64{1, 1, 1}), float64(level+1)
		moves := []object{{"type": "scale", "scale": []float64{1, step[0], factor * step[1], factor * step[2]}}}
		if f.origin != nil {
			moves = append(moves, object{"type": "translation", "translation": append([]float64{0}, f.origin...)})
		}
		datasets = append(datasets, object{"path": fmt.Sprint(level), "coordinateTransformations": moves})
		f.putArray(t, files, fmt.Sprint(name, "/", level), samples)
	}
	files[name+"/.zgroup"] = []byte(`{"zarr_format": 2}`)
	files[name+"/.zattrs"], _ = json.Marshal(object{"multiscales": []object{{"version": "0.4", "axes": axes, "datasets": datasets}}})
}

func (f tinyZarr) putArray(t *testing.T, files map[string][]byte, name, samples string) {
	m, planes := parseSamples(t, samples, f.kind)
	times := max(1, f.times)
	depth, thick := len(planes)/times, 1
	if f.deep {
		thick = depth
	}
	kind := map[dtype.Type]string{dtype.Uint8: "|u1", dtype.Int16: "<i2", dtype.Float32: "<f4"}[f.kind]
	files[name+"/.zarray"] = fmt.Appendf(nil, `{"zarr_format": 2, "dtype": %q, "order": "C", "fill_value": 0,
		"shape": [%d, %d, %d, %d], "chunks": [1, %d, %[4]d, %[5]d]}`, kind, times, depth, m.Height, m.Width, thick)
	for i, plane := range planes {
		chunk := fmt.Sprintf("%s/%d.%d.0.0", name, i/depth, i%depth/thick)
		files[chunk] = append(files[chunk], plane...)
	}
}

// tinySeries is an OME-Zarr of several images.
type tinySeries []tinyZarr

func (all tinySeries) put(t *testing.T, files map[string][]byte, name string) {
	files[name+"/.zgroup"], files[name+"/.zattrs"] = []byte(`{"zarr_format": 2}`), []byte(`{"bioformats2raw.layout": 3}`)
	for i, image := range all {
		image.put(t, files, fmt.Sprint(name, "/", i))
	}
}

// tinyArray is an .npy file of bytes with a shape, such as "2, 1, 2".
func tinyArray(shape string, samples ...byte) tinyFile {
	return tinyText(arrayOf("|u1", "("+shape+")", samples))
}

// tinyPolygons returns GeoJSON with further members, each of which ends with a comma.
func tinyPolygons(members string, features ...string) tinyFile {
	return tinyText(fmt.Sprintf(`{"type": "FeatureCollection", %s "features": [%s]}`, members, strings.Join(features, ",")))
}

// boxFeature returns a rectangle with further members, each of which ends with a comma.
func boxFeature(left, top, right, bottom float64, members string) string {
	ring, _ := json.Marshal([][2]float64{{left, top}, {right, top}, {right, bottom}, {left, bottom}, {left, top}})
	return fmt.Sprintf(`{"type": "Feature", %s "geometry": {"type": "Polygon", "coordinates": [%s]}}`, members, ring)
}
