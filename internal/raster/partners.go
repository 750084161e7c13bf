package raster

import (
	"cmp"
	"fmt"
	"io"
	"maps"
	"math"
	"slices"
	"sync"

	"halorun/internal/codec/metadata"
	"halorun/internal/codec/samples"
	"halorun/internal/storage"
	"halorun/kernels"
)

// partners are the open files of Options.With. They are safe for concurrent use.
type partners []*partner

// partner is another input, whose planes are read on the grid of those of INPUT.
type partner struct {
	With
	file    file
	options Options
	filter  string
	flags   bool    // as in alignment
	planes  [][]int // for each plane of INPUT; only a mask may have several. It is nil if plane 0 serves all.

	mu     sync.Mutex
	levels map[int]planeSource

	viewing sync.Mutex
	views   map[string]*Reader // of a plane that serves all, by their grids
}

// openPartners opens the partners of an image, and matches their planes with its own.
func (f file) openPartners(o Options) (all partners, err error) {
	input := sync.OnceValues(func() (planeSource, error) { return f.views(o) })
	for _, with := range o.Partners() {
		p := newPartner(with, o)
		if o.Policy.HasFlags != nil && o.Policy.HasFlags(with.Name) {
			p.flags, p.options.Unscale = true, false
		}
		all = append(all, p)
		if err := p.open(f, o, input); err != nil {
			all.Close()
			return nil, p.Blame(err)
		}
	}
	return all, nil
}

func newPartner(with With, o Options) *partner {
	return &partner{With: with, options: o.forPartner(), filter: o.WithFilter, levels: map[int]planeSource{}, views: map[string]*Reader{}}
}

// forPartner returns the options that read all stored samples of a partner.
func (o Options) forPartner() Options {
	own := Options{
		MaxPixels: o.MaxPixels, Memory: o.Memory / int64(2*max(1, len(o.Partners()))), Spare: max(o.Memory, o.Spare), Block: o.Block, Scratch: o.Scratch,
		Strict: o.Strict, Unscale: o.Unscale, Planes: MainPlanes, Whole: true, Depth: DepthKeep, Alpha: AlphaKeep, byPlane: true,
		Policy: samples.Labels().With(samples.Policy{Missing: samples.HeedAll}),
	}
	if o.asksLeast() {
		own.Memory = o.Memory
	}
	own.Policy.KeepsAll = true
	if o.Policy.KeepsAll { // otherwise INPUT has a plane for each channel
		own.Policy.LeastBands = AllChannels
	}
	return own
}

// open opens the file. input returns all planes of INPUT, which are read from f with the options o.
func (p *partner) open(f file, o Options, input func() (planeSource, error)) (err error) {
	if o.OpenPartner != nil {
		p.file.in, err = o.OpenPartner(f.in.Context, p.File)
	} else {
		p.file.in, err = Options{file: f.in}.link(p.File)
	}
	if err != nil {
		return err
	}
	defer func() { err = unlessFailed(p.file.in, err) }()
	if p.MayNeedReader && o.Reader != nil && (p.Form != "" || !isReadable(p.file.in)) {
		reader := *o.Reader
		reader.Form, p.options.Reader = p.Form, &reader
	}
	known, err := recognise(p.file.in, p.options)
	if err != nil && p.MayBeRaw {
		p.options.Geometry = o.Geometry
		known, err = recognise(p.file.in, p.options)
	}
	if err != nil {
		return err
	}
	p.file, p.options.Axes = known, o.Axes
	own, err := p.level(0)
	if err != nil && o.Axes != "" { // it has other dimensions, as a single plane does
		p.options.Axes = ""
		own, err = p.level(0)
	}
	if err == nil && o.Series > 0 && len(own.arrangement().Series) > 1 {
		clear(p.levels)
		p.options.Series = o.Series
		own, err = p.level(0)
	}
	if err != nil || own.arrangement().Count == 1 {
		return err
	}
	source, err := input()
	if err == nil {
		p.planes, err = MatchPlanes(source.arrangement(), own.arrangement(), p.IsMask())
	}
	return err
}

// isReadable reports whether a format can read the first plane of a file.
func isReadable(in storage.File) bool {
	o := Options{MaxPixels: math.MaxInt64, Memory: math.MaxInt64, Depth: DepthKeep, Bands: []int{1}, Page: 1}
	f, err := recognise(in, o)
	if err != nil {
		return false
	}
	h, err := f.parse(o)
	if h != nil {
		h.release()
	}
	return err == nil || f.Data // an array may only lack its axes
}

// level returns the planes of a level.
func (p *partner) level(n int) (planeSource, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.levels[n] == nil {
		o := p.options
		o.Level = n
		source, err := p.file.views(o)
		if err != nil {
			return nil, err
		}
		p.levels[n] = source
	}
	return p.levels[n], nil
}

// aligned returns a view of a plane on a grid, each of whose pixels will be read so many times.
func (p *partner) aligned(plane int, on target, reads int) (*Reader, error) {
	a := alignment{name: p.Shown, filter: p.filter, flags: p.flags, budget: p.options.budget(), reads: reads}
	a.open = func(level int) (*Reader, error) { return p.reader(plane, level) }
	return a.onto(on)
}

// reader returns a Reader of a plane as it is stored. Closing it leaves the file open.
func (p *partner) reader(plane, level int) (*Reader, error) {
	source, err := p.level(level)
	if err != nil {
		return nil, err
	}
	o := p.options
	o.Level = level
	h, err := source.parse(plane, o, false)
	if err != nil {
		return nil, err
	}
	r, err := p.file.reader(h, o)
	if err == nil {
		r.root = io.NopCloser(nil)
	}
	return r, err
}

// view returns the partner of a plane of INPUT, of which the job reads count. own says that the caller must close it.
func (p *partner) view(plane, count int, on target) (_ *Reader, own bool, err error) {
	if p.planes != nil {
		r, err := p.aligned(p.planes[plane][0], on, 1)
		return r, true, err
	}
	p.viewing.Lock()
	defer p.viewing.Unlock()
	key := fmt.Sprint(on.width, on.height, on.image.CRS, cmp.Or(on.image.Map, new(metadata.Georeferencing)).Transform)
	if p.views[key] == nil {
		r, err := p.aligned(0, on, count)
		if err != nil {
			return nil, false, err
		}
		p.views[key] = r
	}
	return p.views[key], false, nil
}

// of returns the partners of a plane of INPUT, as for view.
func (all partners) of(plane, count int, on target) (*company, error) {
	c := new(company)
	for _, p := range all {
		r, own, err := p.view(plane, count, on)
		if err = unlessFailed(p.file.in, err); err != nil {
			c.close()
			return nil, p.Blame(err)
		}
		c.views = append(c.views, partnerView{r, p, own})
	}
	return c, nil
}

// join returns the Reader of a plane together with its partners, as for view. After an error, r is released.
func (all partners) join(r *Reader, plane, count int) (*Reader, error) {
	c, err := all.of(plane, count, targetOf(r))
	if err != nil {
		r.release()
		return nil, err
	}
	return c.join(r), nil
}

// shared returns the views that serve all planes.
func (all partners) shared() (views []*Reader) {
	for _, p := range all {
		p.viewing.Lock()
		views = slices.AppendSeq(views, maps.Values(p.views))
		p.viewing.Unlock()
	}
	return views
}

// Close closes all files.
func (all partners) Close() error {
	for _, r := range all.shared() {
		r.Close()
	}
	for _, p := range all {
		if p.file.in.Object != nil {
			_ = p.file.in.Close() // nothing was written
		}
	}
	return nil
}

// describe returns what operations need to know about a view.
func (v partnerView) describe() kernels.Partner {
	in := v.info
	return kernels.Partner{
		Name: v.of.Name, Pixel: kernels.Pixel{Type: in.Type, Alpha: in.Alpha, Nodata: in.Nodata}, Bands: in.Colours(),
		Labels: in.HasClasses(),
		Scaled: slices.ContainsFunc(in.Bands, metadata.Meaning.IsScaled),
	}
}
