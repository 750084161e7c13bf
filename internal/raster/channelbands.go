package raster

import (
	"cmp"
	"fmt"
	"image"
	"math"
	"slices"
	"strings"
	"sync"

	"halorun/internal/codec/metadata"
	"halorun/internal/codec/samples"
	"halorun/internal/codec/tiff"
	"halorun/internal/notice"
	"halorun/internal/rowbuf"
	"halorun/internal/storage"
	"halorun/kernels/dtype"
)

// AllChannels is the value of Policy.LeastBands that always makes channels bands.
const AllChannels = math.MaxInt

// channelBands is the view whose bands are those of the planes that differ only along c.
type channelBands struct {
	Arrangement
	source planeSource
	file   file
	stacks [][]int   // the planes of the source for each plane, by channel
	series []int     // of each plane
	list   *fileList // nil unless the channels are its files

	mu       sync.Mutex
	channels map[int][]metadata.Channel // by series
}

func (f file) channelBands(source planeSource, list *fileList) *channelBands {
	all, channel := source.arrangement(), channelsOf(source)
	b := &channelBands{source: source, file: f, list: list, channels: make(map[int][]metadata.Channel)}
	b.Arrangement, b.stacks = all.without("c")
	b.Banded, b.series = list == nil, make([]int, b.Count)
	for n, series := range b.Series {
		for i := range series.Places {
			b.series[series.Plane(i)] = n
		}
	}
	for _, stack := range b.stacks {
		slices.SortFunc(stack, func(p, q int) int { return channel[p] - channel[q] })
		if all.Pages != nil {
			b.Pages = append(b.Pages, all.Pages[stack[0]])
		}
	}
	return b
}

// withChannels returns the series that the options choose, with their channels as bands. It returns nil if there are
// no such channels, or if the options leave them as they are stored.
func (f file) withChannels(o Options) (planeSource, error) {
	switch {
	case o.Policy.LeastBands == 0, o.Along == "c", o.Known != nil && !o.Known.Banded:
		return nil, nil
	case !f.isList() && (f.Reads.mayHaveChannels == nil || !strings.Contains(o.Axes, "c") && !f.Reads.mayHaveChannels(f.src)):
		return nil, nil
	}
	onePage := !o.Policy.KeepsAll && len(o.Bands) > 0 && o.Planes == "" && o.Page == 0 && !o.HasViews()
	o.Planes, o.Whole, o.Bands = cmp.Or(o.Planes, MainPlanes), true, nil
	source, err := f.series(o)
	switch {
	case err != nil && o.Known == nil && (!o.Policy.KeepsAll || o.Page > 0): // what is left of a damaged image stays readable
		return nil, nil
	case err != nil:
		return nil, err
	case !slices.ContainsFunc(source.arrangement().Series, func(s metadata.Series) bool { return s.Channels() > 1 }):
		return nil, nil
	case o.Policy.LeastBands < AllChannels && o.Known == nil && !lacksBands(source, o):
		return nil, nil
	}
	view := f.channelBands(source, nil)
	if s, ok := source.(*tiffSource); ok && onePage && view.Count > 1 && len(s.Pages.At) == 1 {
		return nil, nil // the job would be refused, although this file has the one page that it asks for
	}
	if o.Known == nil && !view.Alike && view.differs(o) {
		return nil, nil
	}
	return view, nil
}

// HasChannelBands reports whether the options make the pages of a file's channels bands.
func HasChannelBands(in storage.File, o Options) bool {
	if o.Policy.LeastBands == 0 {
		return false
	}
	f, err := recognise(in, o)
	return err == nil && f.hasChannelBands(o)
}

func (f file) hasChannelBands(o Options) bool {
	source, err := f.withChannels(o)
	return source != nil || err != nil
}

// lacksBands reports whether the first plane has fewer bands than Policy.LeastBands.
func lacksBands(source planeSource, o Options) bool {
	o.Needs, o.Page, o.LastPage = nil, 0, 0
	h, err := source.parse(0, o.Unmeasured(), true)
	if err != nil {
		return false // reading the plane reports it
	}
	defer h.release()
	return h.Colours() < o.Policy.LeastBands
}

func (b *channelBands) arrangement() *Arrangement { return &b.Arrangement }

// differs reports whether the first plane's channels cannot be bands. All pages of a QPTIFF lie along c, also its label.
func (b *channelBands) differs(o Options) bool {
	var forms []string
	for _, plane := range b.stacks[0] {
		if h, err := b.source.parse(plane, b.forChannel(o), true); err == nil { // reading reports it
			forms = append(forms, h.form())
			h.release()
		}
	}
	return len(slices.Compact(forms)) > 1
}

// forChannel returns the options that read a channel with its stored samples.
func (b *channelBands) forChannel(o Options) Options {
	whole := Options{
		MaxPixels: o.MaxPixels, Memory: o.Memory, Block: o.Block, Scratch: o.Scratch, Geometry: o.Geometry, Axes: o.Axes, Series: o.Series, Level: o.Level,
		Strict: o.Strict, Result: o.Result, Depth: DepthKeep, Stored: o.Stored,
		Policy: samples.Policy{Alpha: samples.KeepAlpha, Missing: samples.HeedAll},
		file:   b.file.in, pool: o.pool, anyNodata: b.list != nil, least: o.least,
	}
	if o.Nodata != NodataFile {
		whole.Nodata = o.Nodata
	}
	if b.list != nil && b.list.Floats && (o.Policy.Depth == samples.StoredValue || o.samples().Policy.Use == samples.ToFloats && o.Depth != Depth8 && o.Depth != Depth16) {
		whole.Depth = DepthFloat // NaN displaces no valid sample
	}
	whole.adapt = func(h *header, o *Options) error {
		if h.stored.Bands == 1 { // a palette is only for the screen
			o.Bands = []int{1}
		}
		return heedMask(h, o)
	}
	return whole
}

// parse gives the plane the metadata of its first channel.
func (b *channelBands) parse(plane int, o Options, bare bool) (*header, error) {
	planes, whole := b.stacks[plane], b.forChannel(o)
	if len(planes) == 1 && b.list == nil {
		return b.source.parse(planes[0], o, bare)
	}
	h, err := b.source.parse(planes[0], whole, bare)
	if err != nil {
		return nil, err
	}
	each, masked := h.Channels, h.Mask == metadata.MaskIsNodata
	err = b.describe(h, plane, whole, bare)
	if err == nil && o.Unscale && b.list == nil {
		err = b.scalesOf(h, planes, whole)
	}
	if err != nil {
		h.release()
		return nil, err
	}
	h.stored, h.Kind, h.Banded = h.layoutOfChannels(len(planes)*each), metadata.Colours, b.Banded
	if b.list != nil {
		h.setNodata(b.list.nodata(h.Type))
		masked = false // one mask cannot mark the holes of each band
	}
	h.deliver = func(s *samples.Step) error {
		var used []int
		for _, band := range s.Planes() {
			used = append(used, planes[band/each])
		}
		g, err := newPlaneGroup(b.source, [][]int{slices.Compact(used)}, whole)
		if err == nil {
			err = g.checkForm(Info{
				Image: metadata.Image{Width: h.Width, Height: h.Height, Channels: each, Type: h.stored.Type},
				Depth: h.Depth,
			}, planes[0])
		}
		if err != nil {
			return err
		}
		c := g.chunks(math.MaxInt, len(used)*h.stored.Type.Bytes())
		c.read = func(x, y int, dst [][]byte) error { return readBands(g, s, len(planes)*each, x, y, dst) }
		c.packed, c.stored = true, g.stored
		g.attach(h, c)
		return nil
	}
	if !o.heeds() && o.Policy.Holds.Type(h.stored.Type) { // as a stack does
		o.Policy.Depth = max(o.Policy.Depth, samples.KeepDepth)
	}
	err = h.convert(o)
	if masked && h.Nodata != "" {
		h.Mask = metadata.MaskIsNodata
	}
	if b.Banded && !o.Policy.KeepsAll {
		h.Corrections = append(h.Corrections, "channels as bands")
	}
	return h, err
}

// layoutOfChannels returns the layout of so many bands, from the header of the first channel.
func (h *header) layoutOfChannels(bands int) samples.Layout {
	l := samples.Plain(bands, 8*h.Type.Bytes())
	if h.Meta.Picture.EndsWithAlpha() {
		l = samples.Plain(bands-1, l.Bits)
		l.Bands, l.Alpha = bands, bands
	}
	l.Type, l.Planar, l.NotRGB, l.Nodata = h.Type, true, true, h.stored.Nodata
	if h.Mask == metadata.MaskIsNodata {
		l.Nodata = h.Nodata
	}
	if l.Type != dtype.Uint8 && (l.Type != dtype.Uint16 || h.Depth != 16) {
		l.NoRange = fmt.Errorf("samples of type %v need option scale=MIN,MAX: MIN becomes black and MAX white", l.Type)
	}
	return l
}

// describe makes the metadata of a plane's first channel that of the plane.
func (b *channelBands) describe(h *header, plane int, whole Options, bare bool) error {
	stored := b.source.arrangement().Series[b.series[plane]].Planes
	if b.list != nil {
		h.Meta = h.Meta.WithBands(stored.Names, b.list.Bands)
		return nil
	}
	b.mu.Lock()
	channels := b.channels[b.series[plane]]
	b.mu.Unlock()
	if channels == nil || !bare {
		var all []metadata.Metadata
		for _, plane := range b.stacks[plane] {
			own, err := b.source.parse(plane, whole, false)
			if err != nil {
				return fmt.Errorf("page %d: %w", plane+1, err)
			}
			own.release()
			all = append(all, own.Meta)
		}
		var description []byte
		if b.Count == 1 && b.Pages != nil {
			description, _ = tiff.OMEXML(b.file.src) // a TIFF has no error
		}
		h.Meta, channels = h.Meta.WithPages(all, description), stored.ChannelsOf(all, h.Channels)
		b.mu.Lock()
		b.channels[b.series[plane]] = channels
		b.mu.Unlock()
	}
	h.Meta.Picture = metadata.Paged(channels)
	if !bare && h.Meta.IsOME() || slices.ContainsFunc(channels, func(c metadata.Channel) bool { return c.Colour != "" }) {
		h.Notices = h.Notices.Without(notice.Colours)
	}
	return nil
}

// readBands implements chunks.read for a group that has the planes of a step, among a number of stored bands.
func readBands(g *planeGroup, s *samples.Step, bands, x, y int, dst [][]byte) error {
	w := workspaces.Get().(*workspace)
	defer workspaces.Put(w)
	size, used, stored := s.PixelBytes(), s.Planes(), make([][]byte, bands)
	each, sample := g.in.Channels, g.in.Type.Bytes()
	return g.eachPiece(image.Rect(x, y, x+len(dst[0])/size, y+len(dst)), &w.pages, func(piece image.Rectangle, read pageReader) (err error) {
		rowBytes := piece.Dx() * sample
		bandBytes := piece.Dy() * rowBytes
		w.gathered = rowbuf.Resized(w.gathered, len(used)*bandBytes)
		var pixels []byte
		for i, page := 0, 0; i < len(used); i++ {
			if i == 0 || used[i]/each != used[i-1]/each {
				if pixels, err = read(page); err != nil {
					return err
				}
				page++
			}
			rowbuf.Pick(w.gathered[i*bandBytes:][:bandBytes], pixels[used[i]%each*sample:], sample, each*sample)
		}
		for row := range piece.Dy() {
			for i, band := range used {
				stored[band] = w.gathered[i*bandBytes+row*rowBytes:][:rowBytes]
			}
			s.Row(dst[piece.Min.Y-y+row][(piece.Min.X-x)*size:][:piece.Dx()*size], stored, 0, nil)
		}
		return nil
	})
}
