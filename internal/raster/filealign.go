package raster

import (
	"cmp"
	"fmt"
	"slices"

	"halorun/internal/codec/metadata"
	"halorun/internal/notice"
	"halorun/internal/raster/chunkrows"
	"halorun/internal/readable"
)

// listGrid is the grid of a list's first file, onto which other files are aligned.
type listGrid struct {
	Geo    []metadata.Tag
	Chunks chunkrows.Grid
	Filter string         `json:",omitempty"`
	Files  []*alignedFile // nil for a file that has the grid
	Holes  bool           // some file leaves out a part of the grid
}

// alignedFile says how a file of a list is read on its grid.
type alignedFile struct {
	Placing placing
	Level   int  `json:",omitempty"` // that is read instead of level 0
	Holes   bool `json:",omitempty"`
}

// placeOn finds how a map lies on the grid of the first file.
func (f *fileFacts) placeOn(first *fileFacts) error {
	own, grid := f.own, first.own
	own.name, grid.name = fullName(f.root), fullName(first.root)
	holes := ""
	if _, marks := f.stored.Nodata.In(f.stored.Type); !marks && f.stored.Alpha == 0 { // alpha would make it differ from the other files
		holes = " -dstnodata " + string(f.stored.Type.Spare())
	}
	p, notices, err := own.placeOn(grid, holes)
	f.placing, f.notices = &p, notices
	return err
}

// align sets Grid if some files have another one than the first.
func (l *fileList) align(all []fileFacts, names []string, o Options) {
	const mostNotices = 5
	first := &all[0]
	g := &listGrid{Geo: first.info.Meta.Geo, Chunks: first.chunks, Filter: o.WithFilter, Files: make([]*alignedFile, len(all))}
	var notices notice.List
	count := 0
	for i := range all {
		f := &all[i]
		own, about := f.aligned(g.Filter, names[0], o.Level <= 0)
		notices.Add(about.About(messagePrefix(names[i]))...)
		if own == nil {
			continue
		}
		if _, marks := f.nodata().In(f.stored.Type); own.Holes && l.Bands != nil && !marks {
			l.Nodata[i], l.Floats = onlyMask, l.Floats || f.stored.Type.Computes()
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
func (f *fileFacts) aligned(filter, firstName string, anyLevel bool) (*alignedFile, notice.List) {
	if f.placing == nil {
		return nil, nil
	}
	c := f.placing.cover(f.info, filter)
	if c.isIdentity() {
		return nil, f.notices
	}
	own := &alignedFile{Placing: *f.placing, Holes: c.inside != c.all}
	notices := slices.Concat(f.notices, c.notices(firstName))
	if anyLevel {
		own.Level = f.placing.level(f.levels)
	}
	if own.Level > 0 {
		reduced := f.info
		reduced.Width, reduced.Height = f.levels[own.Level][0], f.levels[own.Level][1]
		notices.Add(levelNotices(filter, reduced)...)
	}
	return own, notices
}

// notice says that so many files are aligned.
func (g *listGrid) notice(count int, firstName string, first *fileFacts, o Options) notice.Notice {
	n := notice.Of("%s aligned to the grid of %s, with the filter %s", readable.Count(count, "file"), firstName, cmp.Or(g.Filter, FilterNearest))
	switch {
	case !g.Holes:
	case o.Nodata == NodataNone && !first.stored.Type.IsFloat():
		n.Fact += "; pixels outside a file are 0, and count as valid because of option nodata=none"
	case first.stored.Alpha > 0 && first.stored.Nodata == "" && o.Project != "":
		n = n.Use("nodata", "pixels outside a file are transparent, which a projection counts as 0 unless {} gives a value")
	}
	return n
}

// parseAligned is parse for a list with a Grid.
func (p *filePlanes) parseAligned(plane int, o Options, bare bool) (*header, error) {
	g := p.list.Grid
	own := g.Files[plane/p.each]
	o.Level = max(0, o.Level) // AutoLevel would choose other grids
	o.Policy.Holes = g.Holes && (p.list.Bands == nil || own != nil && own.Holes)
	if o.Policy.Holes && o.Project != "" && o.adapt == nil { // it would count transparent pixels
		o.adapt = heedMask
	}
	if own == nil {
		return p.parseStored(plane, o, bare)
	}
	o.Level = cmp.Or(own.Level, o.Level)
	h, err := p.parseStored(plane, o, bare)
	if err != nil {
		return nil, err
	}
	placing := own.Placing
	if own.Level > 0 {
		placing = placing.reduced(h.downsample)
	}
	r := &Reader{file: h.file.in, info: h.Info, access: h.access, budget: o.budget(), close: h.close, decoded: h.decoded}
	v := newAligned(r, placing.cover(h.Info, g.Filter), 1, false)
	v.key, v.spill = fmt.Sprint(plane, h.form(), h.step.Picked), p.spillFor(v, o)
	var lost notice.List
	h.Meta, lost = h.Meta.Placed(placing.relative(), placing.Width, placing.Height)
	h.Meta, h.Notices = h.Meta.WithPlace(g.Geo), slices.Concat(h.Notices, lost)
	h.Width, h.Height, h.levels, h.downsample = placing.Width, placing.Height, nil, [2]float64{}
	h.close, h.decoded = r.release, r.Decoded
	v.attach(h, cmp.Or(g.Chunks, chunkrows.Grid{Width: usualChunk, Height: usualChunk}))
	return h, nil
}

// spillFor returns the spill buffer of all files, so that its limits hold for all, and cells outlast an opening of a plane.
func (p *filePlanes) spillFor(v *aligned, o Options) *spill {
	o.pool.mu.Lock()
	defer o.pool.mu.Unlock()
	if o.pool.spill == nil {
		views := p.Series[0].Channels()
		if o.pool.projects {
			views = p.Count
		}
		o.pool.spill = v.newSpill(o.budget(), views)
	}
	return o.pool.spill
}
