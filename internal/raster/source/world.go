package source

import (
	"strings"

	"halorun/internal/metadata"
	"halorun/internal/notice"
	"halorun/kernels"
)

// World says where the pixels of FullSize lie, or nothing if a chain with these units does not depend
// on that. Their size in metres needs raster.Options.Units.Pixel.
func (in Info) World(units kernels.Units) (w kernels.World) {
	if !units.Any() {
		return w
	}
	if units.Voxel {
		w.Planes, w.Spacing = max(1, in.Z.Size), in.Z.StepIn("m")
	}

	if in.Place.InSpace() {
		v := in.Stated().Voxels("mm")
		w.Sheared = [2]bool{isSheared(v, 0, 1), isSheared(v, 0, 2) || isSheared(v, 1, 2)}
	}

	m, s := in.Image, in.PixelSize()
	w.Width, w.Height = in.FullSize()
	angles := m.Ground.Degrees > 0
	if t := m.Transform(); t != nil {
		w.Map, w.Degrees, w.Ground = kernels.Placement(*t), angles, kernels.Ground(m.Ground)
		if !angles {
			w.CRS = strings.Replace(m.Map.Code, "user-defined", "a projected CRS", 1)
			w.Mercator = metadata.IsMercator(m.CRS)
		}
	}
	switch {
	case s == nil:
		w.NoMetres = "the image has no pixel size; give it with option pixel-size"
	case m.Metres > 0:
		w.Metres = kernels.Placement{s.X * m.Metres, 0, 0, 0, s.Y * m.Metres, 0}
	case angles:
		w.NoMetres = "the map is in degrees, so its pixels have no single size in metres; project it first, as with gdalwarp -t_srs"
	case s.Source == metadata.ByResolution:
		w.NoMetres = string(notice.Textf("the image has no pixel size, since a resolution of up to %d dpi is for printing; give it with option pixel-size", metadata.PrintDPI))
	case s.Source == metadata.ByGeoTIFF:
		w.NoMetres = "the map does not name its unit, so the pixel size is unknown; assign its CRS, as with gdal_translate -a_srs"
	default:
		w.NoMetres = string(notice.Textf("the unit of the pixel size, %.30q, is not a known length; give it with option pixel-size", s.Unit))
	}
	return w
}

// isSheared reports whether two axes of a scan are not at right angles, beyond the rounding of its header.
func isSheared(voxels metadata.Matrix, a, b int) bool {
	var ab, aa, bb float64
	for _, row := range voxels {
		ab, aa, bb = ab+float64(row[a]*row[b]), aa+float64(row[a]*row[a]), bb+float64(row[b]*row[b])
	}
	const mostCosine = 1e-3
	return ab*ab > mostCosine*mostCosine*aa*bb
}
