package view

import (
	"errors"
	"fmt"
	"image"
	"math"
	"strings"

	"halorun/internal/metadata"
	"halorun/internal/notice"
	"halorun/internal/raster/source"
	"halorun/internal/readable"
)

// tolerance is the part of a pixel by which two grids may differ and still be the same.
const tolerance = 0.01

func (t Grid) controlPoints() int { return t.Image.Map.ControlPoints }

func (t Grid) hasPlace() bool { return t.Image.Transform() != nil || t.controlPoints() > 0 }

// crs names the CRS of a map for messages. It is "" if there is none.
func (t Grid) crs() string {
	if _, code := metadata.CRSAsWKT(t.Image.CRS); code != 0 {
		return fmt.Sprint("EPSG:", code)
	}
	return t.Image.Map.Code
}

// PlaceOn returns how the image lies on a grid. Errors and notices do not name the image.
// outsideOption is added to the gdalwarp commands that errors suggest.
func (t Grid) PlaceOn(grid Grid, outsideOption string) (p Placing, notices notice.List, err error) {
	own, other := t.spans(grid)
	sameSize := t.Width == grid.Width && t.Height == grid.Height
	switch {
	case t.Image.Transform() != nil && grid.Image.Transform() != nil:
		return t.placeOnMap(grid, outsideOption)
	case t.Image.Place.Meets(grid.Image.Place):
		p, err = t.placeInSpace(grid)
		return p, nil, err
	case sameSize && t.controlPoints() > 0 && t.controlPoints() == grid.controlPoints(): // such as the polarisations of a radar scene
		notices.Addf("it has only control points, like %s, so it is aligned by its size", grid.Name)
	case t.hasPlace() && grid.controlPoints() > 0:
		return p, nil, fmt.Errorf("%s has only control points; give it a geotransform with: %s", grid.Name, grid.warpCommand("", ""))
	case t.controlPoints() > 0 && grid.hasPlace():
		return p, nil, fmt.Errorf("it has only control points; give it a geotransform with: %s", t.warpCommand(grid.crsOption(), outsideOption))
	case t.hasPlace():
		notices.Addf("%s has no place on a map, so the two are aligned by their sizes", grid.Name)
	case grid.hasPlace():
		notices.Addf("it has no place on a map, so it is aligned with %s by its size", grid.Name)
	case grid.Rule != EdgeToEdge && goByOrigin(own, other):
		return placeByOrigin(own, other), nil, nil
	case !sameCorner(own, other):
		notices = originNotices(own, other, grid.Name)
	case grid.Rule == EdgeToEdge && t.StatesZero() && t.IsOffset(grid):
		notices = DepthNotices(t.Image.Z, grid.Image.Z, grid.Name)
	case !t.sameField(grid):
		notices.Addf("by their pixel sizes, it shows another area than %s, but the two are aligned edge to edge", grid.Name)
	case t.Image.PixelSize() == nil && grid.Rule != AsMask && !t.isLevelOf(grid):
		notices.Add(notice.Of("its %d×%d pixels are stretched over the %d×%d of %s", t.Width, t.Height, grid.Width, grid.Height, grid.Name).
			Advise("if it shows only a part, crop the other one first"))
	}
	if t.Image.Place.World+grid.Image.Place.World != 0 {
		notices.Addf("of this file and %s, only one states its orientation, so their axes are taken to be the same", grid.Name)
	}
	if size := [2]int{t.Width, t.Height}; !proportional(size, [2]int{grid.Width, grid.Height}) && !proportional(size, grid.Full) {
		resize := fmt.Sprintf("resize:width=%d,height=%d,filter=nearest-exact", grid.Width, grid.Height)
		return p, nil, fmt.Errorf("it has %d×%d pixels, which are not the proportions of the %d×%d pixels of %s; if both show the same, stretch it with: %s",
			t.Width, t.Height, grid.Width, grid.Height, grid.Name, readable.Shell("halorun", "convert", t.Name, "aligned.tif", resize))
	}
	p = Placing{Width: grid.Width, Height: grid.Height, Image: metadata.Identity}
	p.Grid = metadata.Placement{float64(t.Width) / float64(grid.Width), 0, 0, 0, float64(t.Height) / float64(grid.Height), 0}
	return p, notices, nil
}

// sameField reports whether two images are about equally wide in the world, as far as that is known.
func (t Grid) sameField(other Grid) bool {
	const most = 1.1
	a, b := t.Image.PixelSize(), other.Image.PixelSize()
	if a == nil || b == nil || a.Unit != b.Unit || !t.isToScale() || !other.isToScale() {
		return true
	}
	own, others := a.X*float64(t.Width), b.X*float64(other.Width)
	return own < most*others && others < most*own
}

// isLevelOf reports whether one of two images is a whole number of times as wide as the other, but for rounding.
func (t Grid) isLevelOf(grid Grid) bool {
	small, large := min(t.Width, grid.Width), max(t.Width, grid.Width)
	times := (large + small/2) / small
	return t.Width == grid.Full[0] || small == large/times || small == (large+times-1)/times
}

// proportional reports whether the larger size, shrunk to the longer side of the smaller one, misses its other side by at most a pixel.
func proportional(a, b [2]int) bool {
	return math.Abs(float64(a[0]*b[1]-a[1]*b[0])) <= float64(max(a[0], a[1], b[0], b[1]))
}

// ErrCRS says that a map must be warped onto the grid.
var ErrCRS = errors.New("another CRS")

// placeOnMap returns how the image lies on a grid if both have geotransforms.
func (t Grid) placeOnMap(grid Grid, outsideOption string) (p Placing, notices notice.List, err error) {
	switch own, other := t.crs(), grid.crs(); {
	case own == "" && other == "":
	case own == "":
		notices.Addf("it has no CRS, so that of %s is assumed", grid.Name)
	case other == "":
		notices.Addf("%s has no CRS, so both are assumed to have the same", grid.Name)
	case own == other && t.Image.CRS+grid.Image.CRS == "":
		notices.Addf("its user-defined CRS cannot be compared with that of %s, and is assumed to be the same", grid.Name)
	case !metadata.SameCRS(t.Image.CRS, grid.Image.CRS):
		return p, nil, notice.Errorf("it has %w (%s) than %s (%s); add option reader=gdal, or reproject it with: %s",
			ErrCRS, own, grid.Name, other, t.warpCommand(grid.crsOption(), outsideOption))
	}
	p = Placing{Width: grid.Width, Height: grid.Height, Grid: *grid.Image.Transform(), Image: *t.Image.Transform(), stated: true}
	if _, valid := p.Grid.Inverse(); !valid {
		return p, nil, fmt.Errorf("the pixels of %s have no area on the map; correct its geotransform with gdal_edit", grid.Name)
	}
	x, y := p.steps()
	shortest := min(math.Abs(x[0])+math.Abs(x[1]), math.Abs(y[0])+math.Abs(y[1]))
	longest := max(math.Abs(x[0]), math.Abs(y[1]))
	drift := max(math.Abs(x[1])*float64(p.Width), math.Abs(y[0])*float64(p.Height)) // by rotation, over the whole grid
	switch _, valid := p.Image.Inverse(); {
	case !valid || !(shortest > 1.0/source.MaxSide && longest < source.MaxSide):
		return p, nil, fmt.Errorf("its pixels are absurdly small or large beside those of %s; correct its geotransform with gdal_edit", grid.Name)
	case drift <= tolerance && x[0] != 0 && y[1] != 0:
		return p.wrapped(t, grid), append(notices, t.heightNotices(grid)...), nil
	case p.Grid[1] != 0 || p.Grid[3] != 0:
		return p, nil, fmt.Errorf("%s is rotated against it; turn that north-up with: %s", grid.Name, grid.warpCommand("", ""))
	}
	return p, nil, fmt.Errorf("it is rotated against %s; turn it north-up with: %s", grid.Name, t.warpCommand("", outsideOption))
}

// heightNotices says if two maps measure their heights from different surfaces. It does not name the first.
func (t Grid) heightNotices(grid Grid) (notices notice.List) {
	if own, other := t.Image.Heights, grid.Image.Heights; own != other && own != 0 && other != 0 {
		notices.Addf("it has another vertical datum (EPSG:%d) than %s (EPSG:%d), and its heights are not converted", own, grid.Name, other)
	}
	return notices
}

// Window returns the grid of an area, which may reach beyond this one.
func (t Grid) Window(area image.Rectangle) Grid {
	shift := metadata.Placement{1, 0, float64(area.Min.X), 0, 1, float64(area.Min.Y)}
	t.Width, t.Height = area.Dx(), area.Dy()
	t.Image, t.Full = t.Image.Placed(shift), [2]int{t.Width, t.Height}
	t.Image.Meta, _ = t.Image.Meta.Placed(shift, t.Width, t.Height)
	return t
}

// warpCommand returns a command of gdalwarp for the image. Each option is "", or begins with a space.
func (t Grid) warpCommand(crs, outsideOption string) string {
	return "gdalwarp" + crs + outsideOption + " " + ForGDAL(t.Name) + " aligned.tif"
}

// crsOption returns the option of gdalwarp for the CRS of a map.
func (t Grid) crsOption() string {
	switch crs := t.crs(); {
	case crs == "":
		return ""
	case strings.HasPrefix(crs, "EPSG:"):
		return " -t_srs " + crs
	}
	return ` -t_srs "$(gdalsrsinfo --single-line -o wkt2 ` + ForGDAL(t.Name) + `)"`
}

// ForGDAL returns the name of an image as a word of a command.
func ForGDAL(name string) string {
	return readable.Shell(strings.NewReplacer("s3://", "/vsis3/", "az://", "/vsiaz/").Replace(name))
}
