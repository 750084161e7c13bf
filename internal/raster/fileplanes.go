package raster

import (
	"cmp"
	"io"
	"math"
	"path"
	"slices"
	"strings"
	"sync"

	"halorun/internal/metadata"
	"halorun/internal/raster/source"
	"halorun/internal/raster/view"
	"halorun/internal/samples"
	"halorun/internal/storage"
)

// filePlanes is the source of the planes in the files of a list, one file after the other.
type filePlanes struct {
	Arrangement
	list    *fileList
	options Options // for each file
	names   []string
	each    int // planes of a file
}

// listPlanes implements Paging.Stack.
func listPlanes(f File, o Options) (source.Planes, error) {
	l, err := readList(f.Content)
	if err != nil {
		return nil, err
	}
	inner := metadata.Planes{Places: make(metadata.Places, 1)}
	if l.Inner != nil {
		inner = *l.Inner
	}
	inner.Z.Size, inner.T.Size = max(1, inner.Z.Size), max(1, inner.T.Size)
	if l.Grid != nil && o.pool != nil {
		l.Grid.CommonGrid = o.pool.share(l.Grid.CommonGrid)
	}
	own := o
	own.Along, own.Known = "", nil
	own.Whole, own.File = false, f.Source()
	files := &filePlanes{list: l, options: own, names: l.shortNames(), each: len(inner.Places)}
	all := inner
	all.Places = make(metadata.Places, 0, len(l.Names)*files.each)
	for i := range l.Names {
		for _, at := range inner.Places {
			all.Places = append(all.Places, l.placed(i, at))
		}
	}
	for _, a := range l.Axes {
		switch a.Name {
		case "z":
			all.Z = a.Axis
		case "t":
			all.T = a.Axis
		default:
			all.Names, all.Colours = files.channelNames(a), nil
		}
	}
	files.Arrangement = Arrangement{Count: len(all.Places), Series: []metadata.Series{{Planes: all}}, Alike: l.Alike && !o.NeedsNames, Layer: l.Layer, Notices: l.Notices}
	for plane := 0; l.Grid != nil && l.Grid.Areas != nil && plane < files.Count; plane++ {
		files.Areas = append(files.Areas, l.Grid.Areas[plane/files.each])
	}
	if l.Bands == nil {
		return files, nil
	}
	return view.ChannelsAsBands(files, l.Bands, nil), nil
}

// channelNames returns the labels of the axis c, or else the stems of the files.
func (p *filePlanes) channelNames(c FileAxis) (stems []string) {
	if c.Labels != nil {
		return c.Labels
	}
	for _, name := range p.names {
		stem := strings.TrimSuffix(name, path.Ext(name))
		if p.options.Reader == nil && ByExtension(name).Scan {
			stem, _ = SplitName(name, false)
		}
		stems = append(stems, strings.TrimSuffix(stem, ".ome"))
	}
	return stems
}

// Open implements source.Planes.
func (p *filePlanes) Open(plane int, o Request) (source.Source, error) {
	if p.list.Grid != nil {
		return p.openAligned(plane, o)
	}
	return p.openStored(plane, o)
}

// openStored opens a plane on its file's own grid.
func (p *filePlanes) openStored(plane int, o Request) (source.Source, error) {
	n, own := plane/p.each, plane%p.each
	if order := p.list.Matched[n].Planes; order != nil {
		own = order[own]
	}
	return p.inFile(n, o, func(from source.Planes, o Request) (source.Source, error) { return from.Open(own, o) })
}

// OpenLayer implements source.Layers.
func (p *filePlanes) OpenLayer(planes []int, o Request) (source.Source, error) {
	own := make([]int, len(planes))
	for i, plane := range planes {
		own[i] = plane % p.each
	}
	return p.inFile(planes[0]/p.each, o, func(from source.Planes, o Request) (source.Source, error) {
		layer := from.Arranged().Layer
		if layer == nil || slices.ContainsFunc(own, func(i int) bool { return layer[i] != layer[own[0]] }) {
			return nil, storage.ErrChanged
		}
		return from.(source.Layers).OpenLayer(own, o)
	})
}

// inFile opens a source among the planes of file n, which stays open as long as that source. All errors name the file.
func (p *filePlanes) inFile(n int, request Request, open func(source.Planes, Request) (source.Source, error)) (source.Source, error) {
	o := p.options
	o.Request = request
	o.Parallel, o.Chunks = false, 0 // each file is searched for its own chunks
	o.ByPlane, o.Policy.AlwaysUnscales = o.ByPlane || p.Layer == nil, p.list.Scaled
	match := p.list.Matched[n]
	o.Series = cmp.Or(match.Series, o.Series)
	o.Policy.Order, o.Policy.OneNodata = match.Order, p.list.Differ.Nodata
	losesPalette := p.list.Differ.Palettes && o.Project != "" && o.ForStep().Policy.Palette != samples.Colours
	if losesPalette {
		o.Policy.Palette = samples.Colours
	}
	if match.Warp != nil {
		o.Reader = o.Reader.Warped(*match.Warp)
	}
	f, err := o.pool.take(n, func(f *listedFile) error { return p.open(f, n, o) })
	if err != nil {
		return nil, source.InFile(p.names[n], err)
	}
	blame := func(err error) error { return source.InFile(p.names[n], source.UnlessFailed(f.In, err)) }
	giveBack := func() { p.options.pool.giveBack(n) }
	s, err := open(f.planes, o.Request)
	if err = blame(err); err != nil {
		giveBack()
		return nil, err
	}
	h := s.Describe()
	h.File.Listed, h.Corrections = p.names[n], withCorrections(h.Corrections, p.list.Corrections)
	h.Meta.Varying = p.list.Varying
	h.Banded = false // the other files have no such pages
	if losesPalette {
		h.Notices.Add(view.PalettesDiffer)
	}
	if white := p.list.Differ.White; white > 0 && h.White > 0 {
		h.Notices.Addf("the files have different whites, and their samples stay as they are")
		if h.White = white; white >= h.Type.White() {
			h.White = 0
		}
	}
	if p.list.Differ.Scales {
		h.Unscale(true)
	}
	return source.OnClose(source.WithErrors(s, blame), giveBack), nil
}

func (p *filePlanes) open(f *listedFile, n int, o Options) error {
	in, err := o.File.Link(p.list.Names[n])
	if err != nil {
		return err
	}
	f.closer = in
	if f.File, err = recogniseListed(in, p.list.Names[n], o); err != nil || p.list.Inner == nil && o.Reader == nil {
		f.planes = OnePlane{f.File, o}
		return source.UnlessFailed(in, err)
	}
	if f.planes, err = p.list.planesOf(f.File, o); err == nil && f.planes.Arranged().Count != p.each {
		err = storage.ErrChanged
	}
	return source.UnlessFailed(in, err)
}

// planesOf returns the planes that a file adds to a list.
func (l *fileList) planesOf(f File, o Options) (source.Planes, error) {
	o.Planes, o.Project = AllPlanes, ""
	o.Memory = math.MaxInt64 // see AsksLeast: all processes must find the same layers
	from, err := f.series(o)
	if err == nil && l.Differ.Channels && slices.Max(view.ChannelsOf(from)) > 0 {
		return f.ChannelBands(from), nil
	}
	return from, err
}

// filePool has the files of a list that are open: those in use, and the last few that were.
type filePool struct {
	mu   sync.Mutex
	open map[int]*listedFile
	idle []int            // the oldest first
	grid *view.CommonGrid // nil unless files are aligned
}

func newFilePool() *filePool { return &filePool{open: make(map[int]*listedFile)} }

// listedFile is an open file of a list.
type listedFile struct {
	File
	planes source.Planes
	closer io.Closer // nil unless it was opened

	users  int
	opened sync.Once
	err    error
}

// take returns file n, which it opens if need be. The caller must give it back, unless there is an error.
func (p *filePool) take(n int, open func(*listedFile) error) (*listedFile, error) {
	p.mu.Lock()
	if p.open[n] == nil {
		p.open[n] = new(listedFile)
	}
	f := p.open[n]
	f.users++
	p.idle = slices.DeleteFunc(p.idle, func(i int) bool { return i == n })
	p.mu.Unlock()
	f.opened.Do(func() { f.err = open(f) })
	if f.err != nil {
		p.giveBack(n)
	}
	return f, f.err
}

func (p *filePool) giveBack(n int) {
	const mostIdle = 4
	p.mu.Lock()
	defer p.mu.Unlock()
	f := p.open[n]
	if f == nil { // the pool was closed
		return
	}
	f.users--
	switch {
	case f.users > 0:
	case f.err != nil || storage.Failure(f.In.Object) != nil: // the next user tries again
		p.drop(n)
	case len(p.idle) < mostIdle:
		p.idle = append(p.idle, n)
	default:
		p.drop(p.idle[0])
		p.idle = append(p.idle[1:], n)
	}
}

// drop closes a file. p.mu must be held.
func (p *filePool) drop(n int) {
	if f := p.open[n]; f.closer != nil {
		_ = f.closer.Close() // nothing was written
	}
	delete(p.open, n)
}

// share returns the one copy of the list's grid that all its planes use.
func (p *filePool) share(g *view.CommonGrid) *view.CommonGrid {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.grid = cmp.Or(p.grid, g)
	return p.grid
}

// Close closes all files.
func (p *filePool) Close() {
	p.mu.Lock()
	defer p.mu.Unlock()
	for n := range p.open {
		p.drop(n)
	}
	p.idle = nil
	if p.grid != nil {
		p.grid.Close()
	}
}
