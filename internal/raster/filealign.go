package raster

import (
	"cmp"
	"image"
	"path"
	"slices"
	"strings"

	"halorun/internal/metadata"
	"halorun/internal/notice"
	"halorun/internal/raster/source"
	"halorun/internal/raster/view"
	"halorun/internal/readable"
	"halorun/kernels/projection"
)

// listGrid is the grid onto which the files of a list are aligned: that of the first, or of Options.Grid.
type listGrid struct {
	*view.CommonGrid
	Files []*view.Fit // nil for a file that has the grid
	// Areas has for each file the part of the grid outside which its pixels are missing or
	// transparent.
	Areas        []image.Rectangle `json:",omitempty"`
	Overlap      int               // about how many files have a pixel
	MarksOutside bool              `json:"Holes"` // the pixels outside a file need a mark
}

// placeOn finds how a file lies on a grid.
func (f *fileFacts) placeOn(grid view.Grid) error {
	outsideOption := ""
	if _, marks := f.stored.Nodata.In(f.stored.Type); !marks && f.stored.Alpha == 0 { // alpha would make it differ from the other files
		outsideOption = " -dstnodata " + string(f.stored.Type.Spare())
	}
	p, notices, err := f.own.PlaceOn(grid, outsideOption)
	f.placing, f.notices = &p, notices
	f.corrections = slices.Concat(f.corrections, p.Corrections)
	return err
}

// align sets Grid if some files have another one, and adds the notices of all files. The job's grid is a part of the given one.
func (l *fileList) align(all []fileFacts, names []string, grid view.Grid, o Options) error {
	const mostNotices = 5
	var areas []image.Rectangle
	beyond := 0
	for i := range all {
		if f := &all[i]; f.placing != nil {
			areas = append(areas, f.placing.Extent(f.size[0], f.size[1]))
			if f.placing.ReachesBeyond(f.size[0], f.size[1]) {
				beyond++
			}
		}
	}
	window, err := o.extent(grid, areas)
	if err != nil {
		return err
	}
	gridName := names[0]
	if o.Grid != "" {
		grid, gridName = grid.Window(window), path.Base(grid.Name)
	}
	g := &listGrid{CommonGrid: grid.Common(all[0].chunks, o.WithFilter), Files: make([]*view.Fit, len(all))}
	var notices notice.List
	count := 0
	for i := range all {
		f := &all[i]
		own, about := f.aligned(window, g.Filter, gridName, o.Level <= 0)
		notices.Add(about.About(source.MessagePrefix(names[i]))...)
		if own == nil {
			continue
		}
		if _, marks := f.nodata().In(f.stored.Type); own.Partial && l.Bands != nil && !marks {
			l.Bands.Nodata[l.placed(i, metadata.Place{}).C], l.Bands.Floats = view.OnlyMask, l.Bands.Floats || f.stored.Type.Computes()
		}
		g.Files[i], g.MarksOutside, count = own, g.MarksOutside || own.Partial, count+1
	}
	if len(notices) > mostNotices {
		notices = append(notices[:mostNotices], notice.Of("%d more notices about single files are left out", len(notices)-mostNotices))
	}
	if count > 0 {
		whole := window.Sub(window.Min)
		g.setAreas(all, whole)
		if l.takesFirstFile(o) && g.covers(whole) {
			g.MarksOutside = false
		}
		l.Grid, l.Alike, l.Layer = g, false, nil
		n := g.notice(count, gridName, &all[0], o)
		if finer := l.finestFile(); finer != "" && o.Grid == "" {
			n = n.Use("grid="+readable.Shell(finer), "{} keeps the finer pixels of that file")
		}
		l.Notices.Add(n)
	}
	if count == 0 && o.Grid == GridUnion && len(all) > 1 && grid.Image.Transform() == nil {
		l.Notices.Addf("option grid changes nothing: the files state no origins, or all the same one")
	}
	if beyond > 0 {
		l.Notices.Add(o.beyondNotices(readable.Count(beyond, "file reaches", "files reach"), gridName)...)
	}
	l.Notices.Add(notices...)
	return nil
}

// finestFile names the first file with the smallest pixels, or returns "" if the grid's are about as small.
func (l *fileList) finestFile() (name string) {
	most := 1.0
	for i, fit := range l.Grid.Files {
		if fit == nil {
			continue
		}
		if pixels := fit.Placing.Relative()[0]; pixels > 1.05*most {
			name, most = fullName(l.Names[i]), pixels
		}
	}
	return name
}

// setAreas sets Overlap and Areas. Areas stays nil if no file leaves a part of the grid uncovered,
// or if a file can only be decoded from its top.
func (g *listGrid) setAreas(all []fileFacts, whole image.Rectangle) {
	pixels := 0.0
	for _, fit := range g.Files {
		area := cmp.Or(fit, &view.Fit{Area: whole}).Area
		g.Areas, pixels = append(g.Areas, area), pixels+float64(area.Dx()*area.Dy())
	}
	g.Overlap = min(len(all), 2+int(pixels/float64(whole.Dx()*whole.Dy())))
	if !g.MarksOutside || slices.ContainsFunc(all, func(f fileFacts) bool { return !f.key.reading.Direct }) {
		g.Areas = nil
	}
}

// covers reports whether Areas has exactly the pixels of each file, and leaves out none of the grid.
func (g *listGrid) covers(whole image.Rectangle) bool {
	gaps := []image.Rectangle{whole}
	for _, area := range g.Areas {
		gaps = source.Without(gaps, area)
	}
	isRough := func(f *view.Fit) bool { return f != nil && (f.Level > 0 || f.Placing.Turn != 0) }
	return len(gaps) == 0 && cmp.Or(g.Filter, view.FilterNearest) == view.FilterNearest && !slices.ContainsFunc(g.Files, isRough)
}

// takesFirstFile reports whether each pixel of the result comes from the first file that has it.
func (l *fileList) takesFirstFile(o Options) bool {
	axis, _ := view.SplitProject(o.Project)
	inner := metadata.Series{Planes: *cmp.Or(l.Inner, new(metadata.Planes))}
	return takesFirst(o.Request) && cmp.Or(axis, o.UsualAxis(inner)) == o.Along
}

// aligned returns how the file is fitted to a window of the grid, or nil if it needs no fitting.
// The notices do not name the file. anyLevel allows reading a reduced level, since the user has
// chosen none.
func (f *fileFacts) aligned(window image.Rectangle, filter, gridName string, anyLevel bool) (*view.Fit, notice.List) {
	if f.placing == nil {
		return nil, f.notices
	}
	levels := f.levels
	if !anyLevel {
		levels = nil
	}
	fit, notices := f.placing.Within(window).Fit(Info{Image: f.own.Image}, levels, filter, gridName)
	return fit, slices.Concat(f.notices, notices)
}

// notice says that so many files are aligned.
func (g *listGrid) notice(count int, gridName string, first *fileFacts, o Options) notice.Notice {
	n := notice.Of("%s aligned to the grid of %s, with the filter %s", readable.Count(count, "file"), gridName, cmp.Or(g.Filter, view.FilterNearest))
	if g.MarksOutside && o.Nodata == NodataNone && !first.stored.Type.IsFloat() {
		n.Fact += "; pixels outside a file are 0, and count as valid because of option nodata=none"
	}
	return n
}

func takesFirst(o Request) bool { return strings.HasSuffix(o.Project, projection.First) }

// openAligned opens a plane on the common Grid of the list.
func (p *filePlanes) openAligned(plane int, o Request) (source.Source, error) {
	g := p.list.Grid
	own := g.Files[plane/p.each]
	o.Level = max(0, o.Level) // AutoLevel would choose other grids
	o.Policy.AddsMissing = g.MarksOutside && (p.list.Bands == nil || own != nil && own.Partial)
	if o.Policy.AddsMissing && o.Project != "" && !takesFirst(o) { // it would count transparent pixels
		o.MaskAsNodata = true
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
		views = p.each * g.Overlap
	}
	return g.View(s, own, plane, views), nil
}
