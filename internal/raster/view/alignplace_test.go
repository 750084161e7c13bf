package view

import (
	"image"
	"math"
	"testing"

	"halorun/internal/metadata"
	"halorun/internal/testutil/testfacts"
)

// edited returns a copy of a grid with some changes.
func edited(g Grid, edit func(*metadata.Image)) Grid {
	edit(&g.Image)
	return g
}

// onStage returns a square image of a microscope, whose origin is stated.
func onStage(size int, origin, step float64) Grid {
	m := metadata.Image{Place: metadata.AffineOf(metadata.Placement{step, 0, origin, 0, step, origin}, "µm", metadata.ByOME)}
	m.Place.HasOrigin = true
	return Grid{Width: size, Height: size, Full: [2]int{size, size}, Image: m, OnFull: metadata.Identity}
}

func withZ(g Grid, size int, origin, step float64) Grid {
	g.Image.Z = metadata.Axis{Size: size, Origin: origin, Step: step, Unit: "µm"}
	return g
}

func TestWhatPlacingAssumesOrRefuses(t *testing.T) {
	plain := func(width, height int) Grid { return Grid{Width: width, Height: height, Full: [2]int{width, height}} }
	north, stage := mapAt(10, 10, 0, 0, 1, -1), onStage(10, 0, 1)
	in := func(crs string) Grid { return edited(north, func(m *metadata.Image) { m.CRS = crs }) }
	ownCRS := edited(north, func(m *metadata.Image) { m.Map.Code = "user-defined" })
	above := func(datum int) Grid { return edited(north, func(m *metadata.Image) { m.Heights = datum }) }
	points := func(n int) Grid { return edited(plain(10, 10), func(m *metadata.Image) { m.Map.ControlPoints = n }) }
	sheared := func(row, column int) Grid {
		return edited(north, func(m *metadata.Image) { m.Place.Matrix[row][column] = 0.1 })
	}
	forPrinting := edited(onStage(10, 0, 2), func(m *metadata.Image) { m.Place.Source = metadata.ByResolution })
	oriented := edited(stage, func(m *metadata.Image) { m.Place.World = 1 })
	wider, narrower := onStage(10, 0.25, 1.5), onStage(10, -0.25, 0.5)
	byOrigin := withZ(stage, 3, 2, 1)
	byOrigin.Rule = ByOrigin
	level, mask, widePoints := plain(30, 20), plain(10, 10), points(4)
	level.Full, mask.Rule, widePoints.Width = [2]int{47, 20}, AsMask, 11

	for name, c := range map[string]struct {
		own, grid       Grid
		notice, refusal string // facts
	}{
		"one CRS":                    {own: in("EPSG:32633"), grid: in("EPSG:32633")},
		"no CRS":                     {own: north, grid: north},
		"a grid without a CRS":       {own: in("EPSG:32633"), grid: north, notice: "grid.tif"},
		"a map without a CRS":        {own: north, grid: in("EPSG:32633"), notice: "grid.tif"},
		"unknown CRSs":               {own: ownCRS, grid: ownCRS, notice: "grid.tif"},
		"two CRSs":                   {own: in("EPSG:32633"), grid: in("EPSG:32634"), refusal: "-t_srs EPSG:32634 -dstalpha own.tif"},
		"one datum":                  {own: above(5703), grid: above(5703)},
		"two datums":                 {own: above(5703), grid: above(3855), notice: "5703 3855"},
		"a grid without a datum":     {own: above(5703), grid: north},
		"a map without a datum":      {own: north, grid: above(5703)},
		"a grid without area":        {own: north, grid: mapAt(10, 10, 0, 0, 0, 0), refusal: "pixels of grid.tif"},
		"huge pixels":                {own: mapAt(10, 10, 0, 0, 1e12, 1), grid: north, refusal: "gdal_edit"},
		"tiny pixels":                {own: mapAt(10, 10, 0, 0, 1e-12, 1), grid: north, refusal: "gdal_edit"},
		"a grid with slanted rows":   {own: north, grid: sheared(1, 0), refusal: "gdalwarp grid.tif"},
		"a grid with slanted sides":  {own: north, grid: sheared(0, 1), refusal: "gdalwarp grid.tif"},
		"a slanted map":              {own: sheared(0, 1), grid: north, refusal: "gdalwarp -dstalpha own.tif"},
		"the same control points":    {own: points(4), grid: points(4), notice: "grid.tif"},
		"other control points":       {own: points(5), grid: points(4), refusal: "gdalwarp grid.tif"},
		"control points and sizes":   {own: widePoints, grid: points(4), refusal: "gdalwarp grid.tif"},
		"a map on control points":    {own: north, grid: points(4), refusal: "gdalwarp grid.tif"},
		"control points on a map":    {own: points(4), grid: north, refusal: "gdalwarp -dstalpha own.tif"},
		"control points on a photo":  {own: points(4), grid: plain(10, 10), notice: "grid.tif"},
		"a photo on control points":  {own: plain(10, 10), grid: points(4), notice: "grid.tif"},
		"a map on a photo":           {own: north, grid: plain(10, 10), notice: "grid.tif"},
		"the same field":             {own: onStage(5, 0.5, 2), grid: stage},
		"a wider field":              {own: wider, grid: stage, notice: "grid.tif"},
		"a narrower field":           {own: narrower, grid: stage, notice: "grid.tif"},
		"a grid without a scale":     {own: wider, grid: plain(10, 10)},
		"a grid for printing":        {own: stage, grid: forPrinting},
		"an image for printing":      {own: forPrinting, grid: stage},
		"another origin":             {own: onStage(10, 3, 1), grid: stage, notice: "grid.tif grid=union"},
		"another origin along z":     {own: withZ(stage, 3, 0, 1), grid: withZ(stage, 3, 2, 1), notice: "grid.tif"},
		"a mask at another z":        {own: withZ(stage, 3, 0, 1), grid: byOrigin},
		"thicker planes":             {own: withZ(stage, 3, 0, 2), grid: withZ(stage, 3, 0, 1)},
		"other pixels, one field":    {own: onStage(7, 1.5/7, 10.0/7), grid: stage},
		"a level that is rounded up": {own: plain(4, 4), grid: plain(11, 11)},
		"a level that is cut":        {own: plain(5, 5), grid: plain(11, 11)},
		"not a level":                {own: plain(7, 7), grid: plain(10, 10), notice: "7×7 10×10"},
		"a mask of any size":         {own: plain(7, 7), grid: mask},
		"the full size of the grid":  {own: plain(47, 20), grid: level},
		"other proportions":          {own: plain(47, 20), grid: plain(30, 20), refusal: "resize:width=30,height=20"},
		"one orientation":            {own: oriented, grid: stage, notice: "grid.tif"},
	} {
		c.own.Name, c.grid.Name = "own.tif", "grid.tif"
		_, notices, err := c.own.PlaceOn(c.grid, " -dstalpha")
		switch {
		case c.refusal != "":
			if !testfacts.States(err, c.refusal) {
				t.Errorf("%s: %v lacks %q", name, err, c.refusal)
			}
		case err != nil, c.notice == "" && notices != nil, c.notice != "" && !testfacts.StateEach(notices.Lines(), c.notice):
			t.Errorf("%s: %q, %v", name, notices, err)
		}
	}
}

func TestDifferencesOfPlaces(t *testing.T) {
	stage := onStage(10, 0, 1)
	volume := withZ(stage, 3, 0, 1)
	unstated := edited(volume, func(m *metadata.Image) { m.Place.HasOrigin = false })
	for name, c := range map[string]struct {
		own                            Grid
		statesZero, sameSize, isOffset bool
		inPlane, alongZ                int // notices
	}{
		"the same":          {volume, true, true, false, 0, 0},
		"no origin":         {unstated, false, true, false, 0, 0},
		"moved":             {withZ(onStage(10, 3, 1), 3, 0, 1), false, true, true, 1, 0},
		"moved along z":     {withZ(stage, 3, 2, 1), false, true, true, 0, 1},
		"one plane":         {withZ(stage, 1, 2, 5), false, true, false, 0, 0},
		"fewer planes":      {withZ(stage, 2, 0, 1), true, false, false, 0, 0},
		"thicker planes":    {withZ(stage, 3, 0, 1.2), true, false, false, 0, 1},
		"planes of no size": {withZ(stage, 3, 0, 0), true, true, false, 0, 0},
		"larger pixels":     {withZ(onStage(10, 0, 1.2), 3, 0, 1), true, false, false, 1, 0},
		"more pixels":       {withZ(onStage(11, 0, 1), 3, 0, 1), true, false, false, 0, 0},
		"no scale":          {Grid{Width: 10, Height: 10, Full: stage.Full}, false, false, false, 0, 0},
		"control points":    {edited(volume, func(m *metadata.Image) { m.Map.ControlPoints = 4 }), false, true, false, 0, 0},
	} {
		if got := c.own.StatesZero(); got != c.statesZero {
			t.Errorf("%s: StatesZero is %v", name, got)
		}
		if got := c.own.SameButForOrigin(volume); got != c.sameSize {
			t.Errorf("%s: SameButForOrigin is %v", name, got)
		}
		if got := c.own.IsOffset(volume); got != c.isOffset {
			t.Errorf("%s: IsOffset is %v", name, got)
		}
		inPlane, alongZ := c.own.Differences(volume), DepthNotices(c.own.Image.Z, volume.Image.Z, "")
		if len(inPlane) != c.inPlane || len(alongZ) != c.alongZ {
			t.Errorf("%s: %q, %q", name, inPlane, alongZ)
		}
	}
	if flat := withZ(stage, 3, 0, 0); !volume.SameButForOrigin(flat) || DepthNotices(volume.Image.Z, flat.Image.Z, "") != nil {
		t.Error("planes differ from those of an unknown thickness")
	}
}

// An image without an origin lies at 0 only if one of the two is then a part of the other.
func TestOriginThatOnlyOneImageStates(t *testing.T) {
	unstated := edited(onStage(20, 0, 1), func(m *metadata.Image) { m.Place.HasOrigin = false })
	for _, c := range []struct {
		origin       float64
		size, lo, hi int // where unstated lies on the grid
	}{
		{5, 10, -5, 15}, {-5, 30, 5, 25}, {15, 10, 0, 10}, {-5, 10, 0, 10},
	} {
		grid := onStage(c.size, c.origin, 1)
		grid.Rule = ByOrigin
		p, _, err := unstated.PlaceOn(grid, "")
		if got := p.Area(20, 20); err != nil || got != image.Rect(c.lo, c.lo, c.hi, c.hi) {
			t.Errorf("%+v: %v, %v", c, got, err)
		}
	}
}

// scanOf returns a scan with the given matrix.
func scanOf(size [3]int, voxels metadata.Matrix) metadata.Image {
	var axes metadata.Axes
	axes.SetPlace(metadata.Affine{Matrix: voxels, Unit: "mm", World: 1})
	axes.Z.Size = size[2]
	return metadata.Image{Width: size[0], Height: size[1], Place: axes.Place, Z: axes.Z}
}

// For all 48 orientations, each voxel of a turned scan stays at its place in the world.
func TestTurnedScansStayInPlace(t *testing.T) {
	size, voxels := [3]int{3, 4, 5}, metadata.Matrix{{1, 0, 0, 10}, {0, 2, 0, 20}, {0, 0, 4, 30}}
	scan := scanOf(size, voxels)
	for _, order := range [][3]int{{0, 1, 2}, {0, 2, 1}, {1, 0, 2}, {1, 2, 0}, {2, 0, 1}, {2, 1, 0}} {
		for signs := range 8 {
			var letters string
			for i, axis := range order {
				letters += string("RASLPI"[axis+3*(signs>>i&1)])
			}
			g := GridAlong(scan, letters, metadata.Vector{})
			turned := metadata.Image{Width: g.Size[0], Height: g.Size[1], Place: g.Place, Z: g.Z}
			if turned.Place.Letters() != letters || !g.Picks() || g.Exceeds(size) || turned.Voxels("mm") != voxels.After(g.On) {
				t.Fatalf("%s: %+v", letters, g)
			}

			turn, err := TurnOnto(scan, turned, "")
			if err != nil || turn.IsNone() != (letters == "RAS") || turn.Placement() != metadata.Identity {
				t.Fatalf("%s: %+v, %v", letters, turn, err)
			}
			if back := turn.Grid(scan, turned); back.On != g.On {
				t.Errorf("%s: %+v", letters, back)
			}
			_, _, err = Grid{Width: 3, Height: 4, Image: scan}.PlaceOn(Grid{Width: g.Size[0], Height: g.Size[1], Image: turned}, "")
			if letters == "RAS" && err != nil || letters != "RAS" && !testfacts.States(err, letters, "reslice") {
				t.Errorf("%s: %v", letters, err)
			}
		}
	}

	sin, cos := math.Sincos(0.1)
	for name, m := range map[string]metadata.Matrix{
		"oblique":           {{cos, -sin}, {sin, cos}, {2: 1}},
		"two parallel axes": {{1, 1}, {1: 1e-3}, {2: 1}},
	} {
		if _, err := TurnOnto(scan, scanOf(size, m), "grid.nii"); !testfacts.States(err, "grid.nii", "reslice") {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestWhichGridsKeepZ(t *testing.T) {
	volume := metadata.Image{Z: metadata.Axis{Size: 4}}
	for _, c := range []struct {
		planes int
		z      [4]float64
		want   bool
	}{{4, [4]float64{2: 1}, true}, {3, [4]float64{2: 1}, false}, {4, [4]float64{2: 1, 3: 0.5}, false}, {4, [4]float64{2: 1.1}, false}} {
		if got := (VoxelGrid{Size: [3]int{2: c.planes}, On: metadata.Matrix{2: c.z}}).KeepsZ(volume); got != c.want {
			t.Errorf("%+v: %v", c, got)
		}
	}
}
