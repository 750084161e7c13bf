package metadata

import (
	"bytes"
	"encoding/binary"
	"math"
	"slices"

	"halorun/internal/metadata/exif"
	"halorun/internal/notice"
)

// Tags of GeoTIFF that depend on where pixels are, and the directory of its keys.
const (
	tagPixelScale     = 33550
	tagTiepoints      = 33922
	tagTransformation = 34264
	tagGeoKeys        = 34735
	tagRPC            = 50844
)

// gdalNames names the tags of Metadata.Geo that describe samples, not places.
var gdalNames = map[uint16]string{tagGDALMetadata: "GDAL's metadata", tagGDALNoData: "GDAL's value for missing samples"}

// isGeoTIFF reports whether a tag of Metadata.Geo helps to say where the image lies.
func isGeoTIFF(t Tag) bool { return gdalNames[t.Number] == "" }

// geoNames returns what a notice calls the tags.
func geoNames(tags []Tag) (names []string) {
	m := Metadata{Geo: tags}
	items := m.geoTag(tagGDALMetadata).Data
	if bytes.Contains(items, []byte(`role="description"`)) {
		names = append(names, "band names")
	}
	if bytes.Contains(items, []byte(`role="scale"`)) {
		names = append(names, "scale", "offset")
	}
	if bytes.Contains(items, []byte(`role="unittype"`)) {
		names = append(names, "unit")
	}
	if free := m.nameOfItems(); free != "" {
		names = append(names, free)
	}
	if m.geoTag(tagGDALNoData).Data != nil {
		names = append(names, gdalNames[tagGDALNoData])
	}
	if slices.ContainsFunc(m.Geo, isGeoTIFF) {
		names = append(names, "the CRS and georeferencing in GeoTIFF tags")
	}
	if names == nil {
		names = append(names, gdalNames[tagGDALMetadata])
	}
	return names
}

// georeference holds the values of the tags that say where pixels are. Missing tags are nil.
type georeference struct {
	scale     []float64 // size of a pixel along three axes
	tiepoints []float64 // six values each: a point of the image and its place, with three axes
	matrix    []float64 // 4×4, from points of the image to places
	rpc       []float64 // coefficients of a satellite's camera
}

// tags returns where the values of each tag are.
func (g *georeference) tags() map[uint16]*[]float64 {
	return map[uint16]*[]float64{tagPixelScale: &g.scale, tagTiepoints: &g.tiepoints, tagTransformation: &g.matrix, tagRPC: &g.rpc}
}

// placeGeo returns GeoTIFF tags for an image that lies as p says on the image of the given tags.
// Tags that cannot follow are left out, with notices.
func placeGeo(tags []Tag, p Placement) (placed []Tag, notices notice.List) {
	if p == Identity {
		return tags, nil
	}
	g, onRaster := georeference{}, p
	parts := g.tags()
	for _, t := range tags {
		if part := parts[t.Number]; part != nil {
			*part = doubles(t)
			continue
		}
		if t.Number == tagGeoKeys && geoKey(t, keyRaster) == rasterIsPoint {
			onRaster = p.ofCentres()
		}
		placed = append(placed, t)
	}
	if (g.scale != nil || g.tiepoints != nil || g.matrix != nil) && !g.place(onRaster) {
		g.scale, g.tiepoints, g.matrix = nil, nil, nil
		notices.AddDropped("GeoTIFF position dropped: it cannot follow the moved pixels")
	}
	if g.rpc != nil && !g.placeRPC(p.ofCentres()) {
		g.rpc = nil
		notices.AddDropped("GeoTIFF RPC coefficients dropped: they cannot follow the moved pixels")
	}
	for number, part := range parts {
		if len(*part) > 0 {
			placed = append(placed, doublesTag(number, *part))
		}
	}
	slices.SortFunc(placed, ByNumber)
	return placed, notices
}

// place changes all values but the RPC coefficients. It returns false if they cannot follow.
func (g *georeference) place(p Placement) bool {
	inverse, ok := p.Inverse()
	if !ok || len(g.tiepoints)%6 != 0 || g.matrix != nil && len(g.matrix) != 16 {
		return false
	}
	if g.matrix != nil {
		g.matrix = placedMatrix(g.matrix, p)
	}
	switch {
	case len(g.scale) < 2 || g.scale[0] == 0 || g.scale[1] == 0:
		g.scale = nil
		for t := g.tiepoints; len(t) > 0; t = t[6:] {
			t[0], t[1] = inverse.At(t[0], t[1])
		}
	case p.scales():
		g.rescale(p)
	case len(g.tiepoints) == 0:
		return false
	default:
		g.matrix = placedMatrix(g.asMatrix(), p)
		g.scale, g.tiepoints = nil, nil
	}
	return finite(g.scale...) && finite(g.tiepoints...) && finite(g.matrix...)
}

// pixelSize returns the width and height of a pixel. GDAL takes a negative height for a positive
// one, so all programs that use GDAL do.
func (g *georeference) pixelSize() (x, y float64) { return g.scale[0], math.Abs(g.scale[1]) }

// rescale keeps the tiepoints' points of the image, which are usually (0, 0), and changes their
// places.
func (g *georeference) rescale(p Placement) {
	width, height := g.pixelSize()
	for t := g.tiepoints; len(t) > 0; t = t[6:] {
		x, y := p.At(t[0], t[1])
		t[3] += float64((x - t[0]) * width)
		t[4] -= float64((y - t[1]) * height)
	}
	g.scale[0], g.scale[1] = width*p[0], height*p[4]
}

// asMatrix returns the matrix that says the same as the scale and the first tiepoint. Its rows
// count downwards, and places upwards.
func (g *georeference) asMatrix() []float64 {
	width, height := g.pixelSize()
	depth := 0.0
	if len(g.scale) > 2 {
		depth = g.scale[2]
	}
	t := g.tiepoints
	return []float64{
		width, 0, 0, t[3] - float64(t[0]*width),
		0, -height, 0, t[4] + float64(t[1]*height),
		0, 0, depth, t[5] - float64(t[2]*depth),
		0, 0, 0, 1,
	}
}

// placedMatrix returns a matrix for the points of an image that lies as p says on the one of matrix m.
func placedMatrix(m []float64, p Placement) []float64 {
	m = slices.Clone(m)
	for row := m[:12]; len(row) > 0; row = row[4:] {
		a, b := row[0], row[1]
		row[0], row[1] = sum(a, p[0], b, p[3], 0), sum(a, p[1], b, p[4], 0)
		row[3] = sum(a, p[2], b, p[5], row[3])
	}
	return m
}

// Places in the RPC coefficients. The offsets and scales turn rows and columns, counted from the
// centre of the first pixel, into the arguments of polynomials.
const (
	rpcCount       = 92
	rpcRowOffset   = 2
	rpcRowScale    = 7
	rpcColumnShift = 1 // from a value for rows to the one for columns
)

// placeRPC changes the RPC coefficients. It returns false if they cannot follow.
func (g *georeference) placeRPC(p Placement) bool {
	inverse, ok := p.Inverse()
	if !ok || !p.scales() || len(g.rpc) != rpcCount {
		return false
	}
	column, row := rpcRowOffset+rpcColumnShift, rpcRowOffset
	g.rpc[column], g.rpc[row] = inverse.At(g.rpc[column], g.rpc[row])
	g.rpc[rpcRowScale] *= inverse[4]
	g.rpc[rpcRowScale+rpcColumnShift] *= inverse[0]
	return finite(g.rpc...)
}

// doubles returns the values of a tag, or none if it has another type.
func doubles(t Tag) []float64 {
	values := []float64{}
	for b := t.Data; t.Type == exif.TypeDouble && len(b) >= 8; b = b[8:] {
		values = append(values, math.Float64frombits(binary.LittleEndian.Uint64(b)))
	}
	return values
}

func doublesTag(number uint16, values []float64) Tag {
	t := Tag{Number: number, Type: exif.TypeDouble, Count: uint64(len(values))}
	for _, v := range values {
		t.Data = binary.LittleEndian.AppendUint64(t.Data, math.Float64bits(v+0)) // −0 becomes 0
	}
	return t
}
