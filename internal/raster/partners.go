package raster

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"sync"

	"halorun/internal/metadata"
	"halorun/internal/raster/source"
	"halorun/internal/raster/view"
	"halorun/internal/samples"
	"halorun/internal/storage"
)

// partners are the open files of Options.With. They are safe for concurrent use.
type partners []*partner

// partner is another input, whose planes are read on the grid of those of INPUT.
// A partner with a single plane "serves all": that plane is paired with every plane of INPUT. Its
// aligned views are then shared, and stay open until the Reader closes.
type partner struct {
	With
	index   int // in Options.Partners
	file    File
	options Options
	flags   bool    // the samples are flags: picked from level 0, never filtered
	planes  [][]int // for each plane of INPUT, as from view.Match. It is nil if plane 0 serves all.
	ends    bool    // some planes of INPUT lie beyond it, and are missing
	match   view.Match
	job     Options // of INPUT

	vectors *vectors // nil unless the file has polygons

	mu     sync.Mutex
	levels map[int]*seriesPlanes
	warped map[string]*partner // by their warps

	viewing sync.Mutex
	views   map[string]source.Source // of a plane that serves all, by their grids
}

// openPartners opens the partners of an image, and matches their planes with its own.
func (f File) openPartners(o Options) (all partners, err error) {
	input := sync.OnceValues(func() (source.Planes, error) { return f.views(o) })
	for i, with := range o.Partners() {
		p := newPartner(with, o)
		p.index = i
		if slices.Contains(o.Unmixed, with.Name) {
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
	p := &partner{
		With: with, options: o.forPartner(), job: o,
		levels: map[int]*seriesPlanes{}, warped: map[string]*partner{}, views: map[string]source.Source{},
	}
	if with.Nodata != NodataAlpha { // the transparent pixels of a partner are always missing
		p.options.Nodata = with.Nodata
	}
	if with.Along != "" {
		p.options.Along, p.options.pool = with.Along, newFilePool()
	}
	if with.IsMask() {
		p.match.Rule = view.AsMask
	} else if o.Measures || o.Grid != "" {
		p.match.Rule = view.ByOrigin
	}
	return p
}

// forPartner returns the options that read all stored samples of a partner.
func (o Options) forPartner() Options {
	var own Options
	own.Planes, own.Whole, own.ByPlane = MainPlanes, true, true
	own.Strict, own.Salvage, own.Unscale = o.Strict, o.Salvage, o.Unscale
	own.unpacked = o.unpacked
	own.Depth, own.Alpha = DepthKeep, AlphaKeep

	// All partners together get half of the memory.
	own.MaxPixels, own.Limits = o.MaxPixels, o.Limits
	own.Spare = max(o.Memory, o.Spare)
	if !o.AsksLeast() {
		own.Memory /= int64(2 * max(1, len(o.Partners())))
	}

	own.Policy = samples.Labels()
	own.Policy.Missing, own.Policy.JoinsChannels = samples.HeedAll, true
	return own
}

// open opens the file. input returns all planes of INPUT, which are read from f with the options o.
func (p *partner) open(f File, o Options, input func() (source.Planes, error)) (err error) {
	if o.OpenPartner != nil {
		p.file.In, err = o.OpenPartner(f.In.Context, p.File)
	} else {
		p.file.In, err = f.Source().Link(p.File)
	}
	if err != nil {
		return err
	}
	defer func() { err = source.UnlessFailed(p.file.In, err) }()
	if p.Along == "" {
		if err := p.openVectors(o, input); err != nil || p.vectors != nil {
			return err
		}
	}
	if p.MayNeedReader && o.Reader != nil && (p.Form != "" || p.Along != "" || !isReadable(p.file.In)) {
		reader := *o.Reader.With(p.Images)
		reader.Form, p.options.Reader = p.Form, &reader
	}
	known, err := Identify(p.file.In, p.options)
	if err != nil && p.MayBeRaw {
		p.options.Geometry = o.Geometry
		known, err = Identify(p.file.In, p.options)
	}
	if err == nil {
		known, err = known.checked(p.options)
	}
	if err != nil {
		return err
	}
	p.file = known
	var own *seriesPlanes
	for _, p.options.Axes = range p.possibleAxes(f, input) {
		if own, err = p.level(0); err == nil {
			break
		}
	}
	if err == nil && o.Series > 0 && len(own.Arranged().Series) > 1 {
		clear(p.levels)
		p.options.Series = o.Series
		own, err = p.level(0)
	}
	if err == nil {
		own, err = p.reorient(own, input)
	}
	if err == nil && p.lacksPosition(own, input) {
		p.match.Rule = view.EdgeToEdge
		p.match.Corrections = append(p.match.Corrections, zeroOrigin)
	}
	if err != nil || (own.Arranged().Count == 1 && !p.match.InSpace) || p.isGrid() {
		return err
	}
	from, err := input()
	if err == nil {
		err = p.matchPlanes(f, *from.Arranged(), own.Arranged())
	}
	return err
}

// isReadable reports whether a format can read the first plane of a file.
func isReadable(in storage.File) bool {
	o := Options{MaxPixels: math.MaxInt64, Memory: math.MaxInt64, Depth: DepthKeep, Bands: []int{1}, Page: 1}
	f, err := Identify(in, o)
	if err != nil {
		return false
	}
	s, err := f.Open(o)
	if err == nil {
		s.Close()
	}
	return err == nil || f.Data // an array may only lack its axes
}

// level returns the planes of a level.
func (p *partner) level(n int) (*seriesPlanes, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.levels[n] == nil {
		o := p.options
		o.Level = n
		from, err := p.file.views(o)
		if err != nil {
			return nil, err
		}
		p.levels[n] = withSeries(from)
	}
	return p.levels[n], nil
}

// aligned returns a view of a plane on a grid, each of whose pixels will be read so many times.
func (p *partner) aligned(plane int, on view.Grid, reads int) (source.Source, error) {
	if p.vectors != nil {
		return p.drawn(plane, on)
	}
	a := view.Alignment{Name: p.Shown, Filter: p.job.WithFilter, Flags: p.flags, Ends: p.ends, Budget: p.options.Budget(), Reads: reads}
	own, err := p.onto(plane, on)
	if err != nil {
		return nil, err
	}
	a.Open = func(level int) (source.Source, error) { return own.stored(plane, level) }
	on, a.Beyond = p.withRule(on), p.job.beyondNotices("it reaches", on.Name)
	s, err := a.Onto(on)
	if err != nil {
		return nil, err
	}
	return source.Checked(s, ""), nil
}

// stored returns a plane on its own grid. Closing it leaves the file open.
func (p *partner) stored(plane, level int) (source.Source, error) {
	from, err := p.level(level)
	if err != nil {
		return nil, err
	}
	o := p.options
	o.Level = level
	return from.open(plane, o)
}

// view returns the partner of a plane of INPUT, of which the job reads count.
func (p *partner) view(plane, count int, on view.Grid) (source.Source, error) {
	if p.planes != nil {
		r, err := p.aligned(cmp.Or(p.planes[plane]...), on, 1)
		if p.planes[plane] == nil {
			r = view.Blank(r)
		}
		return partnerView{r, p}, err
	}
	p.viewing.Lock()
	defer p.viewing.Unlock()
	key := fmt.Sprint(on.Width, on.Height, on.Image.CRS, on.Image.Transform())
	if p.views[key] == nil {
		r, err := p.aligned(0, on, count)
		if err != nil {
			return nil, err
		}
		p.views[key] = r
	}
	return partnerView{p.views[key], p}, nil
}

// partnerView makes errors and damage name a partner. A view that serves all planes is counted and closed by the Reader.
type partnerView struct {
	source.Source
	of *partner
}

func (v partnerView) Read(b source.Box) error {
	err := v.Source.Read(b)
	if inner, ok := errors.AsType[*InputError](err); ok {
		return v.of.blame(inner.Err)
	}
	return err
}

func (v partnerView) Tally() source.Tally {
	t := v.Source.Tally()
	t.Damage = t.Damage.OfPartner(v.of.index)
	if v.of.planes == nil {
		t.Decoded = 0
	}
	return t
}

func (v partnerView) Close() {
	if v.of.planes != nil {
		v.Source.Close()
	}
}

// join returns the plane own of the named image together with its partners. The job reads count
// planes. After an error, own is closed.
func (all partners) join(own source.Source, name string, plane, count int) (source.Source, error) {
	if all == nil {
		return own, nil
	}
	var names []string
	var views []source.Source
	h := own.Describe()
	for _, p := range all {
		v, err := p.view(plane, count, view.GridOf(h, name))
		if err == nil {
			if err = p.checkIndexes(v.Describe(), h); err != nil {
				v.Close()
			}
		}
		if err = source.UnlessFailed(p.file.In, err); err != nil {
			view.CloseAll(append(views, own))
			return nil, p.Blame(err)
		}
		h.Corrections = withCorrections(h.Corrections, slices.Concat(v.Describe().Corrections, p.match.Corrections))
		names, views = append(names, p.Name), append(views, v)
		h.Notices = slices.Concat(h.Notices, p.Notices(p.notices(v.Describe(), h)...))
	}
	return view.WithPartners(source.Checked(own, ""), names, views), nil
}

// shared returns the views that serve all planes.
func (all partners) shared() (views []source.Source) {
	for _, p := range all {
		p.viewing.Lock()
		views = slices.AppendSeq(views, maps.Values(p.views))
		p.viewing.Unlock()
	}
	return views
}

// Close closes all files.
func (all partners) Close() {
	view.CloseAll(all.shared())
	for _, p := range all {
		for _, own := range append(slices.Collect(maps.Values(p.warped)), p) {
			if own.options.pool != nil {
				own.options.pool.Close()
			}
		}
		if p.file.In.Object != nil {
			_ = p.file.In.Close() // nothing was written
		}
	}
}

// hasZ reports whether an open partner has several planes along z.
func (p *partner) hasZ() bool {
	from, _ := p.level(0) // it is open
	return slices.ContainsFunc(from.Arranged().Series, func(s metadata.Series) bool { return s.Z.Size > 1 })
}
