package tiles

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math"
	"runtime"
	"slices"
	"sync"

	"halorun/cmd/internal/server/display"
	"halorun/internal/lru"
	"halorun/internal/metadata"
	"halorun/internal/notice"
	"halorun/internal/option"
	"halorun/internal/raster"
	"halorun/internal/samples"
	"halorun/internal/scratch"
	"halorun/internal/storage"
)

// Config says what is shown. Only Log and Wording may be left out.
type Config struct {
	File storage.Object // stays open
	Name string         // for messages
	// Read says how the file is read. Its Page, Bands and Scale are the first Look.
	Read    raster.Options
	Memory  int64 // bytes, half for the cache and half for decoding
	Disk    int64 // bytes for overviews, unless a file that is read from top to bottom needs more
	Scratch scratch.Maker
	Log     *slog.Logger
	Wording notice.Wording

	labels bool // band 1 is read as it is stored, and never averaged
}

// Image is a file that is shown. It is safe for concurrent use.
type Image struct {
	Config
	Pages int
	// Places has the z, channel and time of each page, from 0. It is nil if the file does not say them.
	Places [][3]int
	// Paged says that the channels are pages. Look.Bands then chooses among those at the z and time of Look.Page.
	Paged bool
	// Z and T have the steps of these axes.
	Z, T metadata.Axis

	channels   []metadata.Channel  // if Paged
	arranged   *raster.Arrangement // of all Pages
	planar     bool                // each band of many is stored by itself
	firstPage  int                 // for raster.Options: 0 finds the image of a slide
	cache      lru.Cache[key, [][]byte]
	cacheBytes int64
	turns      chan struct{} // held by each tile that is computed
	ctx        context.Context
	stop       context.CancelFunc
	closing    sync.WaitGroup

	mu     sync.Mutex
	planes []*plane // the latest comes first
	widest int      // the most planes that a view has needed
	// exactSlabs says that one plane has shown the levels of a volume of labels not to be averaged.
	exactSlabs bool
}

// quickPixels is the most pixels that Open reads for the first view before it returns.
const quickPixels = 16 << 20

// Open reads the headers, and begins the first view. If that takes little time, Open waits for it, and so
// finds damaged files. ctx ends all work of the Image.
func Open(ctx context.Context, c Config) (*Image, error) {
	c.Log = cmp.Or(c.Log, slog.New(slog.DiscardHandler))
	workers := min(max(2, runtime.GOMAXPROCS(0)), 6)
	p := &Image{Config: c, cacheBytes: c.Memory / 2, turns: make(chan struct{}, workers)}
	p.ctx, p.stop = context.WithCancel(ctx)
	// The readers of all levels stay open, so each gets little memory for caches of its own.
	p.Read.Memory, p.Read.Spare = c.Memory/32, max(c.Memory/4, c.Read.Spare)
	p.Read.Block, p.Read.Scratch = c.Memory/64, c.Scratch
	if err := p.begin(); err != nil {
		p.Close()
		return nil, err
	}
	return p, nil
}

func (p *Image) begin() error {
	if err := p.countPages(); err != nil {
		return err
	}
	v, err := p.view(p.First())
	if err != nil {
		return err
	}
	defer v.release()
	if p.Read.Scale.IsWindow() {
		return RequestError{option.Errorf("scale", " window does not work in the viewer; use MIN,MAX or auto")}
	}
	if s := p.Read.Scale; s != nil && !s.Auto && v.stored.Palette && v.own {
		return RequestError{option.Errorf("scale", " does not work with the colours of a palette; leave it out, or scale the indexes with option bands=1")}
	}
	top := v.top()
	for _, pl := range v.planes { // a full disk is found before anything listens
		if o := pl.top().overview; o != nil {
			if err := o.createFiles(); err != nil {
				return err
			}
		}
	}
	for finished := top.origin.pixels() > quickPixels; !finished; {
		t, err := v.tile(p.ctx, len(v.levels)-1, 0, 0)
		if err != nil {
			return err
		}
		finished = t.Finished
	}
	for _, notice := range append(slices.Clip(v.notices), v.remedy()) {
		if notice != "" && !p.labels {
			p.Log.Warn(notice)
		}
	}
	for _, o := range v.overviews(len(v.levels) - 1) {
		o.start()
	}
	return nil
}

// countPages finds the number of pages, their places along z, channel and time, and whether
// channels are stored as pages.
func (p *Image) countPages() (err error) {
	file := p.file(p.ctx)
	var planes metadata.Planes // if they are unknown, pages are chosen by their number
	switch p.Pages, p.firstPage = 1, 1; {
	case p.Read.Geometry != nil:
	case p.Read.Rearranges():
		var a *raster.Arrangement
		if a, err = raster.Arrange(file, p.Read); err != nil {
			break
		}
		p.Pages, p.arranged = a.Count, a
		if a.Count > 1 && len(a.Series) == 1 {
			planes = a.Series[0].Planes
		}
	default:
		p.Pages, err = raster.Pages(file, 0)
		if p.Pages > 1 {
			if a, err := raster.Arrange(file, raster.Options{}); err == nil && len(a.Series) == 1 {
				planes, p.arranged = a.Series[0].Planes, a
			}
		}
		if p.Read.Page == 0 {
			r, err := p.open(p.ctx, raster.Options{Bands: []int{1}})
			if err == nil {
				p.firstPage = 0
				r.Close()
			}
		}
	}
	if err != nil {
		return &raster.InputError{Name: p.Name, Err: err}
	}
	if !planes.Guessed && len(planes.Places) == p.Pages {
		for _, at := range planes.Places {
			p.Places = append(p.Places, [3]int{at.Z, at.C, at.T})
		}
	}
	if p.Read.Page > p.Pages { // the label of a slide may follow its pages
		p.Pages, p.Places = p.Read.Page, nil
	}
	if p.arranged == nil || p.arranged.Count != p.Pages {
		p.arranged = &raster.Arrangement{Count: p.Pages}
	}
	p.Z, p.T = planes.Z, planes.T
	if p.Pages == 1 && p.Read.Reader == nil && p.Read.Geometry == nil {
		d, err := raster.Describe(file, p.Name)
		p.planar = err == nil && d.Planar
	}
	p.findChannels(planes)
	return p.numberBands()
}

// First returns the Look that the options ask for.
func (p *Image) First() Look {
	l := Look{Page: max(1, p.Read.Page), Usual: true, Bands: p.Read.Bands, Scales: []*raster.Scale{p.Read.Scale}}
	if p.Paged && p.Read.Page > 0 && len(l.Bands) == 0 {
		l.Bands = []int{p.Places[l.Page-1][1] + 1}
	}
	return l
}

// Close ends all work, and deletes the overviews.
func (p *Image) Close() {
	p.stop()
	p.mu.Lock()
	for _, pl := range p.planes {
		p.closing.Go(pl.close)
	}
	p.planes = nil
	p.mu.Unlock()
	p.closing.Wait()
}

// open returns a reader of the page, bands, level, depth and memory in what. It keeps alpha and missing samples.
func (p *Image) open(ctx context.Context, what raster.Options) (*raster.Reader, error) {
	o := p.Read
	o.Page, o.Bands, o.Level, o.Depth = what.Page, what.Bands, what.Level, cmp.Or(what.Depth, raster.DepthKeep)
	o.Scale, o.Nodata, o.Memory = nil, cmp.Or(o.Nodata, raster.NodataFile), max(o.Memory, what.Memory)
	o.Units.Pixel = true
	if p.labels {
		o.Policy = samples.Labels()
	}
	if o.Background == nil {
		o.Alpha = raster.AlphaKeep
	}
	if o.Level > 0 {
		o.MaxPixels = math.MaxInt64 // level 0 was checked
	}
	return raster.Open(p.file(ctx), p.Name, o)
}

// file returns the file for a reader, which cannot close it.
func (p *Image) file(ctx context.Context) storage.File {
	if l, ok := p.File.(storage.Linker); ok {
		return storage.File{Context: ctx, Object: lentLinker{storage.Lend(p.File), l}}
	}
	return storage.File{Context: ctx, Object: storage.Lend(p.File)}
}

type lentLinker struct {
	storage.Object
	storage.Linker
}

func (l lentLinker) Unwrap() storage.Object { return l.Object }

// RequestError means that the image has no such tile or look.
type RequestError struct{ error }

func (e RequestError) Unwrap() error { return e.error }

// ErrLater means that the plane was closed to make room for others. A new request opens it again.
var ErrLater = errors.New("too many planes are in use")

// plane returns a plane that has the given band of a page, and opens it if necessary. needed is the
// number of planes that the caller's view uses at once. The caller must call users.Done on the
// plane.
func (p *Image) plane(page, band, needed int) (*plane, error) {
	if page <= 1 {
		page = p.firstPage
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.ctx.Err() != nil {
		return nil, context.Cause(p.ctx)
	}
	var pl *plane
	if i := slices.IndexFunc(p.planes, func(pl *plane) bool { return pl.has(page, band) }); i >= 0 {
		pl = p.planes[i]
		p.planes = slices.Delete(p.planes, i, i+1)
	} else {
		var err error
		if pl, err = p.openPlane(page, band); err != nil {
			return nil, err
		}
	}
	p.planes = slices.Insert(p.planes, 0, pl)
	p.widest = max(p.widest, needed)
	p.shrink()
	pl.users.Add(1)
	return pl, nil
}

// The latest Image.widest + sparePlanes planes always stay open; the spare ones serve other browser
// windows. An older plane stays if none of its overviews is being made and they fit into
// Config.Disk. The limit is mostPlanes or twice Image.widest, whichever is greater.
const sparePlanes, mostPlanes = 2, 8

// shrink closes the planes that exceed the limits.
func (p *Image) shrink() {
	kept, least, most, disk := 0, p.widest+sparePlanes, max(mostPlanes, 2*p.widest), int64(0)
	p.planes = slices.DeleteFunc(p.planes, func(pl *plane) bool {
		bytes, busy := pl.usage()
		if kept >= least && (kept >= most || busy || disk+bytes > p.Disk) {
			p.closing.Go(pl.close)
			return true
		}
		kept, disk = kept+1, disk+bytes
		return false
	})
}

// Plane describes the levels and bands of a Look.
type Plane struct {
	Levels       []Level  `json:"levels"` // from the full size to one tile
	Tile         int      `json:"tile"`   // the side of a tile
	StoredLevels int      `json:"stored_levels"`
	Type         string   `json:"sample_type"`
	Bands        []string `json:"bands"`    // the name of each stored band or channel, or ""
	Shown        []int    `json:"shown"`    // from 1; none if the colours of a palette or of inks are shown
	Colours      bool     `json:"colours"`  // the image has such colours
	Separate     bool     `json:"separate"` // each shown band may have its own range, since they are not RGB
	Auto         bool     `json:"auto"`     // without a scale, all ranges are automatic
	Notices      []string `json:"notices"`
	Remedy       string   `json:"advice"` // how to do without an overview

	Image     display.Image            `json:"image"`
	Show      []display.Channel        `json:"show"` // none if the colours of a palette or of inks are shown
	Map       *metadata.Georeferencing `json:"map"`
	PixelSize *metadata.PixelSize      `json:"pixel_size"`
	Metres    float64                  `json:"metres"` // the unit of PixelSize, in metres; 0 if it is not a physical length
}

// Describe reads only headers.
func (p *Image) Describe(l Look) (*Plane, error) {
	v, err := p.view(l)
	if err != nil {
		return nil, err
	}
	defer v.release()
	d := &Plane{
		Tile: Side, StoredLevels: v.stored.Levels + len(v.stored.Slabs), Type: v.samples.Type.String(), Separate: v.shared == nil,
		Auto:  v.auto,
		Shown: []int{}, Show: []display.Channel{}, Colours: v.colours, Notices: v.notices, Remedy: v.remedy(),
		Image: v.image, Map: v.plane.image.Georeferencing(), PixelSize: v.plane.image.PixelSize(), Metres: v.plane.image.Metres,
	}
	for _, c := range v.channels {
		if !v.own {
			d.Shown, d.Show = append(d.Shown, c.Band), append(d.Show, c)
		}
	}
	if len(v.shown) > 0 {
		d.Shown = v.shown
	}
	channels := v.plane.channels
	if p.Paged {
		channels = p.channels
	}
	for _, c := range channels {
		d.Bands = append(d.Bands, c.Name)
	}
	for _, l := range v.levels {
		d.Levels = append(d.Levels, l.Level)
	}
	return d, nil
}

// Tile returns a tile of a level that Describe lists. Errors of the file are of type *raster.InputError.
func (p *Image) Tile(ctx context.Context, l Look, level, column, row int) (*Tile, error) {
	v, err := p.view(l)
	if err != nil {
		return nil, err
	}
	defer v.release()
	if level < 0 || level >= len(v.levels) || !v.levels[level].hasTile(column, row) {
		return nil, RequestError{fmt.Errorf("the image has no tile %d/%d/%d", level, column, row)}
	}
	t, err := v.tile(ctx, level, column, row)
	return t, v.later(err)
}
