package raster

import (
	"cmp"
	"slices"

	"halorun/internal/notice"
	"halorun/internal/raster/source"
	"halorun/internal/raster/view"
	"halorun/internal/readable"
)

// listGrid is the grid of a list's first file, onto which other files are aligned.
type listGrid struct {
	*view.CommonGrid
	Files []*view.Fit // nil for a file that has the grid
	Holes bool        // some file leaves out a part of the grid
}

// placeOn finds how a map lies on the grid of the first file.
func (f *fileFacts) placeOn(first *fileFacts) error {
	holes := ""
	if _, marks := f.stored.Nodata.In(f.stored.Type); !marks && f.stored.Alpha == 0 { // alpha would make it differ from the other files
		holes = " -dstnodata " + string(f.stored.Type.Spare())
	}
	p, notices, err := f.own.PlaceOn(first.own, holes)
	f.placing, f.notices = &p, notices
	return err
}

// align sets Grid if some files have another one than the first.
func (l *fileList) align(all []fileFacts, names []string, o Options) {
	const mostNotices = 5
	first := &all[0]
	g := &listGrid{CommonGrid: &view.CommonGrid{Geo: first.place, Chunks: first.chunks, Filter: o.WithFilter}, Files: make([]*view.Fit, len(all))}
	var notices notice.List
	count := 0
	for i := range all {
		f := &all[i]
		own, about := f.aligned(g.Filter, names[0], o.Level <= 0)
		notices.Add(about.About(source.MessagePrefix(names[i]))...)
		if own == nil {
			continue
		}
		if _, marks := f.nodata().In(f.stored.Type); own.Holes && l.Bands != nil && !marks {
			l.Bands.Nodata[i], l.Bands.Floats = view.OnlyMask, l.Bands.Floats || f.stored.Type.Computes()
		}
		g.Files[i], g.Holes, count = own, g.Holes || own.Holes, count+1
	}
	if len(notices) > mostNotices {
		notices = append(notices[:mostNotices], notice.Of("%d more notices about the grids of files are left out", len(notices)-mostNotices))
	}
	if count > 0 {
		l.Grid, l.Alike, l.Layer = g, false, nil
		l.Notices.Add(g.notice(count, names[0], first, o))
	}
	l.Notices.Add(notices...)
}

// aligned returns nil if a file has the grid of the first, and notices that do not name the file. anyLevel says that the user
// has not chosen a level.
func (f *fileFacts) aligned(filter, firstName string, anyLevel bool) (*view.Fit, notice.List) {
	if f.placing == nil {
		return nil, nil
	}
	levels := f.levels
	if !anyLevel {
		levels = nil
	}
	fit, notices := f.placing.Fit(Info{Image: f.own.Image}, levels, filter, firstName)
	return fit, slices.Concat(f.notices, notices)
}

// notice says that so many files are aligned.
func (g *listGrid) notice(count int, firstName string, first *fileFacts, o Options) notice.Notice {
	n := notice.Of("%s aligned to the grid of %s, with the filter %s", readable.Count(count, "file"), firstName, cmp.Or(g.Filter, view.FilterNearest))
	switch {
	case !g.Holes:
	case o.Nodata == NodataNone && !first.stored.Type.IsFloat():
		n.Fact += "; pixels outside a file are 0, and count as valid because of option nodata=none"
	case first.stored.Alpha > 0 && first.stored.Nodata == "" && o.Project != "":
		n = n.Use("nodata", "pixels outside a file are transparent, which a projection counts as 0 unless {} gives a value")
	}
	return n
}

// openAligned is Open for a list with a Grid.
func (p *filePlanes) openAligned(plane int, o Request) (source.Source, error) {
	g := p.list.Grid
	own := g.Files[plane/p.each]
	o.Level = max(0, o.Level) // AutoLevel would choose other grids
	o.Policy.Holes = g.Holes && (p.list.Bands == nil || own != nil && own.Holes)
	if o.Policy.Holes && o.Project != "" && o.Adapt == nil { // it would count transparent pixels
		o.Adapt = view.HeedMask
	}
	if own == nil {
		return p.openStored(plane, o)
	}
	o.Level = cmp.Or(own.Level, o.Level)
	s, err := p.openStored(plane, o)
	if err != nil {
		return nil, err
	}
	views := p.Series[0].Channels() // that are read side by side
	if p.options.Project != "" {
		views = p.Count
	}
	return g.View(s, own, plane, views), nil
}
