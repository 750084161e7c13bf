package raster

import (
	"io"
	"math"
	"path"
	"slices"
	"strings"
	"sync"

	"halorun/internal/codec/metadata"
	"halorun/internal/storage"
)

// filePlanes is the source of the planes in the files of a list, one file after the other.
type filePlanes struct {
	Arrangement
	list  *fileList
	root  Options // opens the files
	names []string
	each  int // planes of a file
}

// openList is open for a list.
func (f file) openList(name string, o Options) (*Reader, error) {
	o.pool = &filePool{open: make(map[int]*listedFile), projects: o.Project != ""}
	r, err := f.openStack(name, o)
	if err != nil {
		o.pool.Close()
		return nil, err
	}
	r.root, o.pool.root = o.pool, r.root
	return r, nil
}

// listPlanes implements Decoding.stack.
func listPlanes(f file, o Options) (planeSource, error) {
	l, err := readList(f.src)
	if err != nil {
		return nil, err
	}
	inner := metadata.Planes{Places: make(metadata.Places, 1)}
	if l.Inner != nil {
		inner = *l.Inner
	}
	inner.Z.Size, inner.T.Size = max(1, inner.Z.Size), max(1, inner.T.Size)
	files := &filePlanes{list: l, root: Options{file: f.in, Reader: o.Reader}, names: shortNames(l.Files), each: len(inner.Places)}
	all := inner
	all.Places = make(metadata.Places, 0, len(l.Files)*files.each)
	for i := range l.Files {
		for _, at := range inner.Places {
			*placeAlong(&at, o.Along) = i
			all.Places = append(all.Places, at)
		}
	}
	switch o.Along {
	case "z":
		all.Z = metadata.Axis{Size: len(l.Files)}
	case "t":
		all.T = metadata.Axis{Size: len(l.Files)}
	default:
		all.Names, all.Colours = files.stems(), nil
	}
	files.Arrangement = Arrangement{Count: len(all.Places), Series: []metadata.Series{{Planes: all}}, Alike: l.Alike && !o.NeedsNames, Layer: l.Layer, Notices: l.Notices}
	if l.Bands == nil {
		return files, nil
	}
	return f.channelBands(files, l), nil
}

// stems returns the names of the files as those of channels.
func (p *filePlanes) stems() (stems []string) {
	for _, name := range p.names {
		stems = append(stems, strings.TrimSuffix(strings.TrimSuffix(name, path.Ext(name)), ".ome"))
	}
	return stems
}

func (p *filePlanes) arrangement() *Arrangement { return &p.Arrangement }

// take returns file n, which the caller must give back to the pool, and the options for its planes.
func (p *filePlanes) take(n int, o Options) (*listedFile, Options, error) {
	o.Along, o.Page, o.LastPage, o.Known, o.Whole, o.Apart, o.Chunks = "", 0, 0, nil, false, false, *new(Chunks)
	o.byPlane, o.Policy.AlwaysUnscales = o.byPlane || p.Layer == nil, p.list.Scaled
	o.Reader = p.root.Reader
	f, err := o.pool.take(n, func(f *listedFile) error { return p.open(f, n, o) })
	return f, o, inFile(p.names[n], err)
}

func (p *filePlanes) parse(plane int, o Options, bare bool) (*header, error) {
	if p.list.Grid != nil {
		return p.parseAligned(plane, o, bare)
	}
	return p.parseStored(plane, o, bare)
}

// parseStored is parse for the file's own grid.
func (p *filePlanes) parseStored(plane int, o Options, bare bool) (*header, error) {
	n := plane / p.each
	f, o, err := p.take(n, o)
	if err != nil {
		return nil, err
	}
	h, err := f.source.parse(plane%p.each, o, bare)
	if err = unlessFailed(f.in, err); err != nil {
		o.pool.giveBack(n)
		return nil, inFile(p.names[n], err)
	}
	h.file, h.name = &f.file, p.names[n]
	h.onClose(sync.OnceFunc(func() { o.pool.giveBack(n) }))
	return h, nil
}

func (p *filePlanes) layer(planes []int, o Options) (*layerReader, error) {
	n, own := planes[0]/p.each, make([]int, len(planes))
	for i, plane := range planes {
		own[i] = plane % p.each
	}
	f, o, err := p.take(n, o)
	if err != nil {
		return nil, err
	}
	var l *layerReader
	err = storage.ErrChanged
	if layer := f.source.arrangement().Layer; layer != nil && !slices.ContainsFunc(own, func(i int) bool { return layer[i] != layer[own[0]] }) {
		l, err = f.source.(layerSource).layer(own, o)
	}
	if err = unlessFailed(f.in, err); err != nil {
		o.pool.giveBack(n)
		return nil, inFile(p.names[n], err)
	}
	listed := *l
	listed.read = func(x, y int, dst [][][]byte) error { return inFile(p.names[n], unlessFailed(f.in, l.read(x, y, dst))) }
	listed.close = sync.OnceFunc(func() {
		l.release()
		o.pool.giveBack(n)
	})
	return &listed, nil
}

func (p *filePlanes) open(f *listedFile, n int, o Options) error {
	in, err := p.root.link(p.list.Files[n])
	if err != nil {
		return err
	}
	f.closer = in
	if f.file, err = recogniseListed(in, p.list.Files[n], o); err != nil || p.list.Inner == nil {
		f.source = onePlane{f.file}
		return unlessFailed(in, err)
	}
	if f.source, err = f.listedPlanes(o); err == nil && f.source.arrangement().Count != p.each {
		err = storage.ErrChanged
	}
	return unlessFailed(in, err)
}

// listedPlanes returns the planes that a file adds to a list.
func (f file) listedPlanes(o Options) (planeSource, error) {
	o.Planes, o.Project = AllPlanes, ""
	o.Memory = math.MaxInt64 // see asksLeast: all processes must find the same layers
	return f.series(o)
}

// filePool has the files of a list that are open: those in use, and the last few that were.
type filePool struct {
	root     io.Closer // may be nil
	projects bool      // all files are read side by side

	mu    sync.Mutex
	open  map[int]*listedFile
	idle  []int  // the oldest first
	spill *spill // of all files that are aligned; nil before the first of them
}

// listedFile is an open file of a list.
type listedFile struct {
	file
	source planeSource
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
	case f.err != nil || storage.Failure(f.in.Object) != nil: // the next user tries again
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

// Close closes all files, and the root.
func (p *filePool) Close() error {
	p.mu.Lock()
	defer p.mu.Unlock()
	for n := range p.open {
		p.drop(n)
	}
	p.idle = nil
	if p.spill != nil {
		p.spill.close()
	}
	if p.root == nil {
		return nil
	}
	return p.root.Close()
}
