package releases

import (
	"bytes"
	"encoding/binary"
	"fmt"
)

// picture returns a PPM that has edges and compresses well.
func picture(width, height, seed int) []byte {
	b := fmt.Appendf(nil, "P6\n%d %d\n255\n", width, height)
	for y := range height {
		for x := range width {
			level := (x/20 + y/15 + seed) % 3 * 90
			b = append(b, byte(level), byte(y/4*5+level/3), byte(x*255/width))
		}
	}
	return b
}

// plane returns samples of 16 bits.
func plane(width, height, seed int) (b []byte) {
	for y := range height {
		for x := range width {
			patch, grain := (x/11*7+y/7*5+seed*3)%11, (x%4*(y%4)+seed%5)*13
			b = binary.LittleEndian.AppendUint16(b, uint16(patch*5000+grain))
		}
	}
	return b
}

// widePicture is large enough for several sections, and for several segments of a PNG.
func widePicture() []byte {
	b := []byte("P5 140000 80 255\n")
	for y := range 80 {
		b = append(b, bytes.Repeat(plane(50, 1, y), 1400)...)
	}
	return b
}

func npy(width, height, seed int) []byte {
	header := fmt.Sprintf("{'descr': '<u2', 'fortran_order': False, 'shape': (%d, %d), }", height, width)
	return fmt.Appendf(nil, "\x93NUMPY\x01\x00\x76\x00%-117s\n%s", header, plane(width, height, seed))
}

// writeZarr writes an OME-Zarr 0.4 with one chunk for each plane.
func (w workspace) writeZarr(name string, channels, planes, height, width int) {
	const space = `"type": "space", "unit": "micrometer"`
	w.Write(name+"/.zgroup", []byte(`{"zarr_format": 2}`))
	w.Write(name+"/.zattrs", fmt.Appendf(nil, `{"multiscales": [{"version": "0.4",
		"axes": [{"name": "c", "type": "channel"}, {"name": "z", %[1]s}, {"name": "y", %[1]s}, {"name": "x", %[1]s}],
		"datasets": [{"path": "0", "coordinateTransformations": [{"type": "scale", "scale": [1, 2, 0.5, 0.5]}]}]}]}`, space))
	w.Write(name+"/0/.zarray", fmt.Appendf(nil, `{"zarr_format": 2, "shape": [%d, %d, %d, %d], "chunks": [1, 1, %[3]d, %[4]d],
		"dtype": "<u2", "compressor": null, "fill_value": 0, "order": "C", "filters": null}`, channels, planes, height, width))
	for c := range channels {
		for z := range planes {
			w.Write(fmt.Sprintf("%s/0/%d.%d.0.0", name, c, z), plane(width, height, 5*c+z))
		}
	}
}

const scene = `<VRTDataset rasterXSize="75" rasterYSize="203"><SRS>EPSG:32633</SRS><GeoTransform>%d,10,0,%d,0,-10</GeoTransform>
<VRTRasterBand dataType="UInt16" band="1"><NoDataValue>0</NoDataValue><SimpleSource>
<SourceFilename relativeToVRT="1">../../kept/deep.tif</SourceFilename><SourceBand>1</SourceBand></SimpleSource></VRTRasterBand></VRTDataset>`

const mercator = `<VRTDataset rasterXSize="120" rasterYSize="200"><SRS>EPSG:3857</SRS><GeoTransform>1000000,10,0,6000000,0,-10</GeoTransform>
<VRTRasterBand dataType="Byte" band="1"><SimpleSource>
<SourceFilename relativeToVRT="1">../kept/filters.png</SourceFilename></SimpleSource></VRTRasterBand></VRTDataset>`

const fields = `{"type": "FeatureCollection", "features": [
{"type": "Feature", "properties": {"parcel": 0}, "geometry": {"type": "Polygon", "coordinates": [[[5, 5], [60, 9], [40, 40], [5, 5]]]}},
{"type": "Feature", "properties": {"parcel": 1}, "geometry": {"type": "Polygon", "coordinates": [[[9, 30], [70, 30], [70, 50], [9, 48], [9, 30]]]}}]}`

// writeInputs writes the folder in. The facts of all releases depend on these files, so only add
// new ones.
func (w workspace) writeInputs() {
	w.Write("in/a.ppm", picture(120, 200, 1))
	w.Write("in/deep.npy", npy(75, 203, 1))
	w.Write("in/wide.pgm", widePicture())
	for i := range 3 {
		w.Write(fmt.Sprintf("in/album/%d.ppm", i), picture(100+20*i, 100, i))
		w.Write(fmt.Sprintf("in/dates/%d.npy", i), npy(70, 50, i))
		w.Write(fmt.Sprintf("in/scenes/%d.vrt", i), fmt.Appendf(nil, scene, 500000+100*i, 4000000-200*i))
	}
	for i := range 24 {
		w.Write(fmt.Sprintf("in/plate/A%d_z%d.npy", i/2, i%2), npy(20, 10, i))
	}
	w.writeZarr("in/stack.zarr", 1, 4, 50, 70)
	w.writeZarr("in/two.zarr", 2, 3, 50, 70)
	w.writeZarr("in/volume.zarr", 1, 40, 20, 30)

	w.Write("in/mercator.vrt", []byte(mercator))
	w.Write("in/fields.geojson", []byte(fields))
	w.Write("in/cells.py", []byte(`def f(block): return (block // 5000).astype("u4") * (block > 40000)`))
	w.Write("in/sums.py", []byte(`def f(block): return {"sum": int(block.sum())}`))
	w.Write("in/twice.py", []byte(`def f(block): return block.repeat(2, 0).repeat(2, 1)`))
}
