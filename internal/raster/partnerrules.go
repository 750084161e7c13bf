package raster

import (
	"fmt"
	"slices"

	"halorun/internal/metadata"
	"halorun/internal/notice"
	"halorun/internal/option"
	"halorun/internal/raster/source"
	"halorun/internal/raster/view"
	"halorun/internal/readable"
	"halorun/kernels/dtype"
)

// possibleAxes returns the values of Options.Axes with which a partner is tried, the best one first. input returns all
// planes of INPUT, whose file is f.
func (p *partner) possibleAxes(f File, input func() (source.Planes, error)) (all []string) {
	if given := p.job.Axes; given != "" {
		// If both files name the same axes, the user corrects both.
		own := p.file.namedPlaces(p.options)
		if own != nil && !slices.Equal(own, f.namedPlaces(p.job)) {
			renamed := p.options
			renamed.Axes = given
			if s, err := p.file.stored(renamed); err == nil && !slices.Equal(own, placesOf(s)) {
				p.match.Corrections = []string{"axes of partners"}
			}
			return []string{""}
		}
		all = append(all, given)
	}
	if p.job.Measures && p.file.Array() {
		if from, err := input(); err == nil && from.Arranged().Count > 1 && from.Arranged().Series != nil {
			s := from.Arranged().Series[0]
			axes := "yx"
			if s.Z.Size > 1 {
				axes = "z" + axes
			}
			if s.T.Size > 1 {
				axes = "t" + axes
			}
			all = append(all, axes)
		}
	}
	return append(all, "") // it may have other dimensions, as a single plane does
}

// namedPlaces returns where the planes of the first series lie, or nil unless the file itself names its axes.
func (f File) namedPlaces(o Options) metadata.Places {
	o.Axes, o.Known = "", nil
	stored, err := f.stored(o)
	if err != nil || !stored.Arranged().HasAxes() || !source.StatedBy(stored).NamesAxes {
		return nil
	}
	return placesOf(stored)
}

func placesOf(p source.Planes) metadata.Places {
	if all := p.Arranged().Series; all != nil {
		return all[0].Places
	}
	return nil
}

// zeroOrigin is the correction for a partner that lacksPosition.
const zeroOrigin = "labels and masks with an origin of 0"

// lacksPosition reports whether labels or a mask would miss INPUT only because they state an origin
// of 0. The first and the last plane stand for all series.
func (p *partner) lacksPosition(own *seriesPlanes, input func() (source.Planes, error)) (offset bool) {
	if p.match.Rule == view.EdgeToEdge || p.job.Grid != "" {
		return false
	}
	ownEnds := endGrids(own, p.options)
	if !ownEnds[0].StatesZero() || !ownEnds[1].StatesZero() {
		return false
	}
	from, err := input()
	if err != nil {
		return false // reading INPUT reports it
	}
	for i, grid := range endGrids(withSeries(from), p.job) {
		if !ownEnds[i].SameButForOrigin(grid) {
			return false
		}
		offset = offset || ownEnds[i].IsOffset(grid)
	}
	return offset
}

// endGrids returns the grids of the first and the last plane. That of an unreadable plane is zero.
func endGrids(planes *seriesPlanes, o Options) (ends [2]view.Grid) {
	for i, plane := range []int{0, planes.Arranged().Count - 1} {
		if s, err := planes.open(plane, o); err == nil {
			ends[i] = view.GridOf(s.Describe(), "")
			s.Close()
		}
	}
	return ends
}

// matchPlanes finds the planes of the partner for those of INPUT, whose file is f.
func (p *partner) matchPlanes(f File, input source.Arrangement, own *source.Arrangement) (err error) {
	if p.job.PixelSize.Z > 0 && !p.match.InSpace { // it is not that of the partner
		input.Series = slices.Clone(input.Series)
		for i := range input.Series {
			input.Series[i].Z.Step = 0
		}
	}
	if p.match.Rule != view.EdgeToEdge && own.HasAxes() {
		p.match.StatesZero = [2]bool{f.hasOrigin(p.job), p.file.hasOrigin(p.options)}
	}
	p.planes, err = p.match.Planes(&input, own)
	if p.ends = err == nil && !p.coversDepth() && p.isPartner() && !p.job.Measures; p.ends {
		p.match.Corrections = append(p.match.Corrections, "planes beyond a partner")
	}
	if err != nil && p.Along != "" && p.job.Project != "" {
		return option.Errorf("project", " combines the planes before they meet those of the partner; use the operation project")
	}
	return err
}

// hasOrigin reports whether the file is a folder whose first series states an origin, even one of 0.
func (f File) hasOrigin(o Options) bool {
	if !f.Folder {
		return false
	}
	stored, err := f.stored(o)
	return err == nil && source.StatedBy(stored).HasOrigin
}

// withRule adds to the grid of a plane of INPUT the rule by which the partner is aligned with it.
// Physical positions are ignored in two cases: if the partner has fewer series than INPUT, since it
// cannot lie at the position of each; and if the user has replaced the pixel size of INPUT without
// choosing a grid.
func (p *partner) withRule(on view.Grid) view.Grid {
	own, _ := p.level(0) // it is open
	if on.Image.Series > max(1, len(own.Arranged().Series)) && on.Image.Transform() == nil {
		on.Image.Place = metadata.Affine{}
	}
	on.Rule = p.match.Rule
	if p.job.PixelSize.X > 0 && p.job.Grid == "" && on.Rule == view.ByOrigin {
		on.Rule = view.EdgeToEdge
	}
	return on
}

// planesOf returns the planes of the partner for one of INPUT.
func (p *partner) planesOf(plane int) []int {
	if p.planes == nil {
		return []int{0}
	}
	return p.planes[plane]
}

// coversDepth reports whether each plane of INPUT has one of its own in the partner.
func (p *partner) coversDepth() bool {
	return p.planes != nil && !slices.ContainsFunc(p.planes, func(own []int) bool { return own == nil })
}

// onto returns the partner to read for a plane on a grid. That is p, unless the plane has another
// CRS and the Python reader can warp it; then it is a warped copy.
func (p *partner) onto(plane int, grid view.Grid) (*partner, error) {
	hasPages := p.planes != nil && p.options.Reader == nil && p.Along == ""
	if !p.job.Reader.Warps() || hasPages { // GDAL would give only the first page
		return p, nil
	}
	own, err := p.grid(plane)
	if err != nil || !needsWarp(own, grid) {
		return p, err
	}
	w := p.job.warpOnto(grid, p.Nodata)
	if p.flags || p.job.Measures {
		w.Filter = ""
	}

	p.mu.Lock()
	defer p.mu.Unlock()
	key := fmt.Sprint(w)
	if p.warped[key] == nil {
		warped, reader := newPartner(p.With, p.job), p.job.Reader.Warped(w)
		pool := warped.options.pool
		reader.Form, warped.options, warped.file = p.Form, p.options, p.file
		warped.options.Nodata = "" // the reader has applied it, and marks the pixels outside
		warped.options.Reader, warped.options.pool = reader, pool
		if p.Along == "" { // a list passes the reader on to its files
			warped.file.Format = readerFormat()
		}
		p.warped[key] = warped
	}
	return p.warped[key], nil
}

// grid returns the pixel grid of a plane.
func (p *partner) grid(plane int) (view.Grid, error) {
	s, err := p.stored(plane, 0)
	if err != nil {
		return view.Grid{}, err
	}
	defer s.Close()
	return view.GridOf(s.Describe(), p.Shown), nil
}

// checkIndexes returns an error if a formula would get the colours of INPUT's palette, but the indexes
// of the partner's.
func (p *partner) checkIndexes(own, input *source.Header) error {
	if !own.HasIndexes() || !input.Step.LookedUp || !slices.Contains(p.job.Joined, p.Name) {
		return nil
	}
	return notice.Errorf("calc would mix the indexes of this palette with the colours of INPUT's; add option bands=1 to get the indexes of both")
}

// notices returns all that may surprise about the partner of a plane of INPUT.
func (p *partner) notices(own, input *source.Header) notice.List {
	all := slices.Concat(own.Notices, p.itemNotices(own, input))
	if p.job.Measures { // a table has no metadata
		all = all.Without(notice.Tags)
	}
	_, given := dtype.Nodata(p.job.Nodata).Value()
	if given && p.Nodata == "" && !own.Tagged && !p.job.Measures && p.vectors == nil {
		all.Add(notice.Of("option nodata applies only to INPUT, so its samples of %s count as valid", p.job.Nodata).
			Use("with-nodata="+p.Name+"="+p.job.Nodata, "{} makes them missing"))
	}
	all.Add(p.planeNotices(own, input)...)
	if p.job.Unscale && input.Unscaled != own.Unscaled && !p.flags && !p.job.Measures && p.vectors == nil {
		all.Addf("of this file and INPUT, only one has a scale or an offset, so option unscale leaves the stored numbers of the other")
	}
	names, others := own.Names(), input.Names()
	if input.Narrowed {
		others = input.AllNames
	}
	for i, name := range others {
		if k := slices.Index(names, name); len(names) > 1 && name != "" && k >= 0 && (i >= len(names) || names[i] != name) {
			all.Addf("bands are paired by their numbers, but %.40q is its band %d and band %d of INPUT", name, k+1, i+1)
			break
		}
	}
	return all
}

// planeNotices says how the planes of the partner were paired with those of INPUT.
func (p *partner) planeNotices(own, input *source.Header) (all notice.List) {
	if p.job.Measures && p.planes == nil && input.Z.Size > 1 && own.Z.Origin != 0 && own.Z.Origin != input.Z.Origin {
		all.Addf("its one plane serves all planes of the image, although it has a place along z")
	}
	if p.job.Measures && p.match.Beyond > 0 {
		all.Addf("by its origin, %s outside the image along z", readable.Count(p.match.Beyond, "plane lies", "planes lie"))
	} else if p.job.Grid == GridUnion && p.isPartner() && p.match.Beyond > 0 {
		all.Addf("%s outside INPUT along z, and option grid extends only x and y; to use all planes, make the deeper volume INPUT",
			readable.Count(p.match.Beyond, "plane lies", "planes lie"))
	}
	if dates := p.match.Dates; dates[0] != "" {
		all.Addf("planes are paired by their numbers, so its %s meets %s of INPUT", dates[0], dates[1])
	}
	if p.match.Resampled && slices.Contains([]string{"linear", "area"}, p.job.WithFilter) {
		all.Addf("option with-filter works within planes; along z, the nearest plane is taken, unless option reslice names INPUT")
	}
	return all
}

// itemNotices names the items, such as a date, in which two maps of a formula differ.
func (p *partner) itemNotices(own, input *source.Header) (all notice.List) {
	if !input.IsMap() || p.flags || p.job.Strip || !slices.Contains(p.job.Joined, p.Name) {
		return nil
	}
	if items := own.Meta.Items().ContradictedBy(input.Meta.Items()); len(items) > 0 {
		all.AddDropped("its metadata items %.300q differ from those of INPUT; the result has only the metadata of INPUT", items.Names())
	}
	return all
}
