package tiles

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"slices"
	"sync"

	"halorun/internal/codec/pyramid"
	"halorun/internal/metadata"
	"halorun/internal/notice"
	"halorun/internal/raster"
)

// plane is a page with some or all of its bands.
type plane struct {
	owner *Image
	read  raster.Options // chooses what Image.open reads, such as the page and the bands
	// numbers has the stored bands that are read, from 1. It is nil for the colours of a palette or of inks.
	numbers  []int
	colours  bool // the page has such colours
	visible  int  // bands of the page, without alpha
	labels   bool
	image    metadata.Image
	stored   raster.Stored
	samples  pyramid.Samples
	filter   pyramid.Filter
	meta     metadata.Metadata
	channels []metadata.Channel // of the stored bands
	notices  []string
	levels   []*level

	ctx        context.Context // ends when the plane is closed
	stop       context.CancelFunc
	users      sync.WaitGroup // requests and overviews
	histograms sync.Map       // by the text of a band and of those that share its range
}

const (
	mostShared = 8         // bands that are read together, so that one overview and one cache serve them
	mostICC    = 256 << 10 // bytes of a colour profile that each tile carries
)

// anyBand asks for a plane only to describe its page.
const anyBand = -1

// has reports whether the plane has a band of a page. Band 0 stands for the colours of a palette or of inks.
func (pl *plane) has(page, band int) bool {
	return page == pl.read.Page && (band == anyBand || band == 0 && pl.numbers == nil || slices.Contains(pl.numbers, band))
}

// bands returns the number of bands that are read, without alpha.
func (pl *plane) bands() int {
	if pl.samples.Alpha {
		return pl.samples.Channels - 1
	}
	return pl.samples.Channels
}

// top returns the smallest level, which fits into one tile.
func (pl *plane) top() *level { return pl.levels[len(pl.levels)-1] }

func (p *Image) openPlane(page, band int) (*plane, error) {
	pl := &plane{owner: p, read: raster.Options{Page: page}}
	pl.ctx, pl.stop = context.WithCancel(p.ctx)
	r, err := pl.chooseBands(band)
	if err == nil {
		err = pl.addLevels(r)
	}
	if err != nil {
		pl.close()
		return nil, err
	}
	return pl, nil
}

// chooseBands decides which bands the plane reads, and returns the reader of the full size. band
// counts from 1, or is anyBand, or is 0 for the colours of a palette or of inks. Where possible,
// the plane reads the whole group of up to mostShared bands that contains band.
func (pl *plane) chooseBands(band int) (*raster.Reader, error) {
	p := pl.owner
	if p.labels {
		pl.read.Bands, pl.numbers, pl.visible = []int{1}, []int{1}, 1
		return pl.reopen(nil)
	}
	r, err := pl.reopen(nil)
	if err == nil && r.Info().Palette != nil { // the lookup table of measured values
		pl.read.Depth = raster.Depth8
		r, err = pl.reopen(r)
	}
	if err != nil && band < 1 {
		return nil, err
	}
	first, last, n := max(1, band), max(1, band), pl.bands()
	if err == nil {
		stored := pl.stored
		// If the reader delivers fewer bands than are stored, and alpha does not explain the
		// difference, it has converted inks.
		pl.colours = stored.Palette || n < stored.Bands-1 || n < stored.Bands && !pl.samples.Alpha && p.Read.Background == nil
		if pl.visible = n; pl.colours {
			pl.visible = stored.Bands
		}
		if pl.colours && band < 1 {
			return r, nil
		}
		inOrder := n == stored.Bands || n == 1 || n == 3 // alpha may lie between other bands
		if !pl.colours && first <= n && (n <= 3 || inOrder && !p.planar) {
			first -= (first - 1) % mostShared
			last = min(n, first+mostShared-1)
		}
	}
	for number := first; number <= last; number++ {
		pl.numbers = append(pl.numbers, number)
	}
	if err == nil && !pl.colours && len(pl.numbers) == n && first == 1 {
		return r, nil
	}
	pl.read.Depth, pl.read.Bands = "", pl.numbers
	r, err = pl.reopen(r)
	pl.visible = cmp.Or(pl.visible, pl.stored.Bands)
	return r, err
}

// reopen replaces a reader of the full size, which may be nil, and describes the plane by the new one.
func (pl *plane) reopen(old *raster.Reader) (*raster.Reader, error) {
	if old != nil {
		old.Close()
	}
	r, err := pl.owner.open(pl.ctx, pl.read)
	if err != nil {
		return nil, err
	}
	in := r.Info()
	pl.stored, pl.samples = r.Stored(), samplesOf(in)
	pl.meta, _ = in.UpToDate()
	if pl.owner.Read.Project != "" { // fewer planes would give another sum or maximum
		pl.stored.Slabs = nil
	}
	pl.image, pl.labels = in.Image, in.HasLabels() || pl.owner.labels
	pl.filter = raster.UsualFilter(in.Type, pl.labels || pl.stored.Palette && len(pl.read.Bands) > 0)
	if pl.channels == nil {
		pl.channels = in.FileChannels(pl.stored.Bands)
	}
	// These kinds matter only if a file is written.
	for _, n := range in.Notices.Without(notice.Missing, notice.Colours, notice.Palette, notice.Labels, notice.Turned) {
		if n.Remedy.Option == "scale" { // here it does not change the samples
			n = notice.Notice{Fact: n.Fact}
		}
		pl.notices = append(pl.notices, n.Words().In(pl.owner.Wording))
	}
	if len(pl.meta.ICC) > mostICC {
		pl.meta.ICC, pl.notices = nil, append(pl.notices, notice.Text("the colour profile is too large to be shown; option profile=srgb applies it").In(pl.owner.Wording))
	}
	return r, nil
}

func samplesOf(in raster.Info) pyramid.Samples {
	return pyramid.Samples{Type: in.Type, Channels: in.Channels, Alpha: in.Alpha, Nodata: in.Nodata}
}

// readLevel returns what Image.open needs to read the plane in a stored level.
func (pl *plane) readLevel(number int) raster.Options {
	what := pl.read
	what.Level = number
	if i := number - pl.stored.Levels; i >= 0 {
		what.Page = pl.stored.Slabs[i].Page
	}
	return what
}

// addLevels adds the stored levels down to the first that fits into a tile, and the halves between them.
func (pl *plane) addLevels(full *raster.Reader) error {
	last := pl.storedLevel(full, 0)
	pl.levels = []*level{last}
	if err := last.check(); err != nil {
		return err
	}
	for i := 1; i < pl.stored.Levels+len(pl.stored.Slabs) && !last.isTile(); i++ {
		r, err := pl.owner.open(pl.ctx, pl.readLevel(i))
		if err != nil {
			pl.notices = append(pl.notices, notice.Textf("level %d is not used: %v", i, err).In(pl.owner.Wording))
			continue
		}
		next := pl.storedLevel(r, i)
		if i >= pl.stored.Levels && next.shrinks() <= last.shrinks() { // it shrinks along z alone
			r.Close()
			continue
		}
		if samplesOf(r.Info()) != pl.samples || next.shrinks() <= last.shrinks() || next.check() != nil {
			r.Close()
			pl.notices = append(pl.notices, fmt.Sprintf("level %d is not used: its size, samples or mask do not match those of the full size", i))
			continue
		}
		pl.addHalves(next.shrinks() / math.Sqrt2)
		pl.levels, last = append(pl.levels, next), next
	}
	if pl.labels && pl.hasAveragedLevels(full.Info().HasLabels()) {
		for _, l := range pl.levels[1:] {
			if l.reader != nil {
				l.reader.Close()
			}
		}
		pl.levels, pl.levels[0].overview = pl.levels[:1], nil
		pl.notices = append(pl.notices, "its levels are not used, since they seem to be averaged; make exact ones with: "+
			"halorun convert --pyramid --pyramid-filter nearest INPUT OUTPUT.tif")
	}
	pl.addHalves(math.Inf(1))
	return nil
}

// addHalves halves the last level, which is a stored one, as long as pixels grow by less than limit.
func (pl *plane) addHalves(limit float64) {
	first := len(pl.levels) - 1
	for l := pl.top(); !l.isTile() && 2*l.shrinks() < limit; l = pl.top() {
		pl.levels = append(pl.levels, l.half())
	}
	planOverview(pl.levels[first:])
}

// remedy returns what the user should know about an image that takes long to appear, or "".
func (pl *plane) remedy() string {
	top := pl.top()
	if top.overview == nil || top.origin.pixels() <= quickPixels {
		return ""
	}
	if pl.owner.Pages > 1 {
		return "this plane has no small levels of its own, so all of it is read for an overview; " +
			"a pyramid of each plane appears at once: halorun convert --pyramid INPUT OUTPUT.ome.tif"
	}
	return "the image has no small levels, so all of it is read for an overview; a pyramid appears at once: halorun convert --pyramid INPUT OUTPUT.tif"
}

// usage returns the bytes of the overviews that were begun, and whether one is unfinished.
func (pl *plane) usage() (bytes int64, busy bool) {
	for _, l := range pl.levels {
		if o := l.overview; o != nil && o.begun.Load() {
			bytes, busy = bytes+l.bytes(), busy || o.progress() < 1
		}
	}
	return bytes, busy
}

func (pl *plane) close() {
	pl.stop()
	pl.users.Wait()
	for _, l := range pl.levels {
		pl.owner.cache.DeleteFunc(func(k key) bool { return k.level == l })
		l.file.Close()
		if l.reader != nil {
			l.reader.Close()
		}
	}
}
