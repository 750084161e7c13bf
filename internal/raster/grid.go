package raster

import (
	"cmp"
	"errors"
	"fmt"
	"image"
	"slices"
	"strconv"
	"strings"

	"halorun/internal/lazy"
	"halorun/internal/notice"
	"halorun/internal/option"
	"halorun/internal/raster/chunkrows"
	"halorun/internal/raster/source"
	"halorun/internal/raster/view"
	"halorun/internal/samples"
	"halorun/internal/worker"
)

// The values of Options.Grid. Any other one is a CRS and a pixel size, such as EPSG:3035,30m.
const (
	GridUnion, GridIntersection = "union", "intersection"
	GridOfFile                  = "file" // the grid of the file that Options.GridFile returns
)

// GridName is the With.Name of the file whose grid the job has. It is found and identified like a partner, but only its
// header is read.
const GridName = "--grid"

// ParseGrid returns Options.Grid for a value of option grid.
func ParseGrid(s string) (string, error) {
	switch s {
	case "":
		return "", option.Errorf("grid", " must not be empty; use union, intersection, a file, or a CRS and a pixel size")
	case GridUnion, GridIntersection:
		return s, nil
	}
	if !beginsWithCRS().MatchString(s) {
		return GridOfFile, nil
	}
	w := latticeOf(s)
	if w == nil {
		return "", option.Errorf("grid", " %.60q: use a CRS and a pixel size above 0, such as EPSG:3035,30m or EPSG:4326,0.001deg", s)
	}
	return fmt.Sprintf("%s,%v%s", w.CRS, w.Transform[1], w.Unit), nil
}

var (
	beginsWithCRS = lazy.Regexp(`(?i)^(EPSG|ESRI|OGC|IGNF|IAU_2015):\w+($|[, ])`)
	crsAndSize    = lazy.Regexp(`^(\w+:\w+), *([\d.eE+-]+) *(m|km|deg|)$`)
)

// latticeOf returns the grid without bounds that a CRS and a pixel size name, or nil. The corners
// of its pixels are multiples of the size, as with gdalwarp -tap, so that the results of all jobs
// fit together.
func latticeOf(text string) *worker.Warp {
	parts := crsAndSize().FindStringSubmatch(text)
	if parts == nil {
		return nil
	}
	size, err := strconv.ParseFloat(parts[2], 64)
	if err != nil || size <= 0 {
		return nil
	}
	return &worker.Warp{CRS: strings.ToUpper(parts[1]), Transform: []float64{0, size, 0, 0, 0, -size}, Unit: parts[3]}
}

// lattice returns how files are warped if Options.Grid is a CRS and a pixel size, and otherwise
// nil.
func (o Options) lattice() *worker.Warp {
	w := latticeOf(o.Grid)
	if w != nil {
		w.Filter, w.Nodata = o.WithFilter, o.GivenNodata()
		w.MaxError = o.WarpError
	}
	return w
}

// CheckGrid returns an error if Options.Grid needs GDAL, and the job has no such reader, or if
// Reslice is set, too.
func (o Options) CheckGrid() error {
	if o.Grid != "" && o.Reslice != "" {
		return option.Errorf("reslice", " and option grid both choose the grid; give only one")
	}
	if o.lattice() != nil && !o.Reader.Warps() {
		return option.Errorf("grid", " %s needs GDAL, which does the warping; add option reader=gdal", o.Grid)
	}
	return nil
}

// GridFile returns the entry of With whose file gives the grid, or nil.
func (o PartnerOptions) GridFile() *With { return o.withNamed(GridName) }

// gridOfFile reads the grid of GridFile or ResliceFile. f is INPUT.
func (o Options) gridOfFile(f File) (grid view.Grid, err error) {
	p := newPartner(*cmp.Or(o.GridFile(), o.ResliceFile()), o)
	defer partners{p}.Close()
	p.job.Axes = ""
	if err = p.open(f, o, nil); err == nil {
		grid, err = p.grid(0)
	}
	if err != nil {
		return grid, p.Blame(err)
	}
	grid.Rule = view.ByOrigin
	return grid, nil
}

// extent returns the job's area in the pixels of a grid, beyond which it may reach. Its files cover the given areas.
func (o Options) extent(grid view.Grid, areas []image.Rectangle) (image.Rectangle, error) {
	all := image.Rect(0, 0, grid.Width, grid.Height)
	for _, area := range areas {
		switch o.Grid {
		case "", GridOfFile:
		case GridIntersection:
			all = all.Intersect(area)
		default:
			all = all.Union(area)
		}
	}
	if all.Empty() {
		return all, option.Errorf("grid", " intersection: no pixel lies in all files; use union, or leave out some files")
	}
	if max(all.Dx(), all.Dy()) > source.MaxSide || int64(all.Dx()*all.Dy()) > o.MaxPixels {
		return all, notice.Errorf("option grid: %w", &source.SizeError{Width: all.Dx(), Height: all.Dy(), Most: o.MaxPixels})
	}
	return all, nil
}

// beyondNotices says that files reach beyond the grid of another one, unless the user has chosen the grid.
func (o Options) beyondNotices(filesReach, gridName string) notice.List {
	n := notice.Of("%s beyond %s, and only what lies on that grid is used", filesReach, cmp.Or(gridName, "INPUT"))
	if o.Grid != "" {
		return nil
	}
	return notice.List{n.Use("grid=union", "{} includes the rest along x and y")}
}

// needsWarp reports whether a map has another CRS than a grid.
func needsWarp(own, grid view.Grid) bool {
	_, _, err := own.PlaceOn(grid, "")
	return errors.Is(err, view.ErrCRS)
}

// warpOnto describes a grid to the reader. nodata is as Request.Nodata.
func (o PartnerOptions) warpOnto(grid view.Grid, nodata string) worker.Warp {
	w := worker.Warp{CRS: grid.Image.CRS, Transform: grid.Image.Georeferencing().Transform, Width: grid.Width, Height: grid.Height}
	w.Filter, w.MaxError = o.WithFilter, o.WarpError
	w.Nodata = Request{Nodata: nodata}.GivenNodata()
	return w
}

// unbounded returns the grid for warping a whole file.
func unbounded(grid view.Grid) view.Grid {
	grid.Width, grid.Height = 0, 0
	return grid
}

// jobGrid is the grid of Options.Grid, if INPUT has another one.
type jobGrid struct {
	*view.CommonGrid
	fit     *view.Fit
	notices notice.List
}

func (g *jobGrid) view(own source.Source, plane int) source.Source {
	s := g.View(own, g.fit, plane, 1)
	h := s.Describe()
	h.Notices = slices.Concat(h.Notices, g.notices)
	return s
}

// chooseGrid applies Options.Grid, after the partners were opened.
func (s *Stack) chooseGrid() error {
	o := &s.options
	if o.Grid == "" {
		return nil
	}
	if len(s.planes.Arranged().Series) > 1 {
		return option.Errorf("grid", " needs one image, but INPUT has several series; choose one with option series=N")
	}
	if (o.WithFilter == view.FilterLinear || o.WithFilter == view.FilterArea) && o.Known == nil {
		// Reading the samples will report an error.
		if like, _ := looksLikeLabels(1, func(int) (source.Source, error) { return s.openOwn(0, false) }); like.holds {
			s.notices.Add(notice.Of("the image looks like classes or labels, and averaging invents new ones between them").
				Use("with-filter=nearest", "{} picks them"))
		}
	}
	if w := o.lattice(); w != nil && s.file.isList() && !o.ForWeb {
		return nil // ListFiles has applied it
	} else if w != nil && !o.ForWeb {
		return s.warp(*w)
	}

	first, err := s.openOwn(0, false)
	if err != nil {
		return err
	}
	first.Close()
	own := view.GridOf(first.Describe(), s.name)
	grid, area, err := s.gridFor(own, first.Describe().Info)
	if err != nil {
		return err
	}
	if o.ForWeb && NeedsWarpForWeb(own.Image) {
		to := o.warpOnto(grid.Window(area), o.Nodata)
		if o.Nodata == samples.None { // the reader drops the value, and its mask of the outside must count
			o.Nodata = ""
		}
		return s.warp(to)
	}
	if o.Reader.Warps() && needsWarp(own, grid) {
		return s.warp(o.warpOnto(grid, o.Nodata))
	}
	p, notices, err := own.PlaceOn(grid, view.OutsideOption(first.Describe().Info))
	if err != nil {
		return err
	}
	if grid.Image.Z.Size > 1 && !view.VoxelGridOf(grid.Image, own.Image).KeepsZ(own.Image) {
		s.notices.Add(notice.Of("option grid changes only x and y, but %s has other planes along z", grid.Name).
			Use("reslice="+grid.Name, "{} in its place resamples all three axes"))
	}
	fit, more := p.Within(area).Fit(first.Describe().Info, nil, o.WithFilter, grid.Name)
	if fit == nil {
		return nil
	}
	if fit.Partial && o.Policy.Holds.Scan && o.GivenNodata() == "" {
		more.Add(notice.Of("other programs take the missing voxels of a NIfTI for data").Use("nodata=0", "{} fills them with 0"))
	}
	s.grid = &jobGrid{grid.Window(area).Common(chunkrows.Grid{}, o.WithFilter), fit, append(notices, more...)}
	o.Policy.AddsMissing, o.ByPlane = fit.Partial, true
	s.planes.Arranged().Layer = nil // the arrangement is not shared yet
	return nil
}

// warp replaces the planes by those that the reader warps.
func (s *Stack) warp(to worker.Warp) error {
	s.options.Reader = s.options.Reader.Warped(to)
	warped, err := s.file.planes(s.options)
	if err == nil {
		s.planes = withSeries(warped)
	}
	return err
}

// gridFor returns the job's grid as an area of another one, given that of INPUT.
func (s *Stack) gridFor(own view.Grid, in Info) (grid view.Grid, area image.Rectangle, err error) {
	own.Rule = view.ByOrigin
	if s.options.ForWeb {
		return s.webGrid(own, in)
	}
	if s.options.GridFile() != nil {
		grid, err = s.options.gridOfFile(s.file)
		return grid, image.Rect(0, 0, grid.Width, grid.Height), err
	}
	var areas []image.Rectangle
	for _, p := range s.partners {
		if p.vectors != nil {
			continue
		}
		area, err := p.areaOn(own)
		if err != nil {
			return own, area, p.Blame(err)
		}
		areas = append(areas, area)
	}
	area, err = s.options.extent(own, areas)
	return own, area, err
}

// areaOn returns the pixels that a partner covers, on a grid without bounds.
func (p *partner) areaOn(grid view.Grid) (area image.Rectangle, _ error) {
	warped, err := p.onto(0, unbounded(grid))
	if err != nil {
		return area, err
	}
	own, err := warped.grid(0)
	if err != nil {
		return area, err
	}
	placing, _, err := own.PlaceOn(grid, "")
	return placing.Extent(own.Width, own.Height), err
}
