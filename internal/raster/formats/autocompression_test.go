package formats

import (
	"testing"

	"halorun/internal/metadata"
	"halorun/internal/raster"
	"halorun/kernels/dtype"
)

func TestAutoChoosesLevelAndPredictor(t *testing.T) {
	place, _ := metadata.GDAL{Transform: []float64{0, 1, 0, 0, 0, -1}}.Tags()
	for name, c := range map[string]struct {
		format, stored   string
		geo              []metadata.Tag
		from, to         dtype.Type
		kind             metadata.Kind
		level, predictor int
	}{
		"photograph":       {"tiff", "", nil, dtype.Uint8, dtype.Uint8, metadata.Colours, 3, 0},
		"labels":           {"tiff", "", nil, dtype.Uint8, dtype.Uint32, metadata.Labels, 6, 0},
		"DEM":              {"tiff", "deflate", place, dtype.Float32, dtype.Float32, metadata.Measurements, 4, 0},
		"NDVI":             {"cog", "deflate", nil, dtype.Uint16, dtype.Float32, metadata.Measurements, 1, 0},
		"map with OME-XML": {"ome-tiff", "", place, dtype.Uint16, dtype.Float32, metadata.Measurements, 4, 1},
		"plain floats":     {"tiff", "", nil, dtype.Uint16, dtype.Float32, metadata.Measurements, 4, 1},
		"kept LZW":         {"tiff", "LZW", nil, dtype.Float32, dtype.Float32, metadata.Measurements, 0, 1},
	} {
		in, out := raster.Info{Format: "tiff"}, raster.Output{Format: c.format}
		in.Compression, in.Meta.Geo, in.Type, out.Type = c.stored, c.geo, c.from, c.to
		in.Read(1)
		out.ChooseCompression(in, c.kind)
		if out.Level != c.level || out.Predictor != c.predictor {
			t.Errorf("%s: level %d and predictor %d, want %d and %d", name, out.Level, out.Predictor, c.level, c.predictor)
		}
	}
}
