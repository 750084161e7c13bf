package view

import (
	"fmt"
	"math"
	"slices"
	"sync"

	"halorun/internal/metadata"
	"halorun/internal/notice"
	"halorun/internal/raster/source"
	"halorun/internal/rowbuf"
	"halorun/internal/samples"
	"halorun/kernels/dtype"
)

// ChannelBands is the view whose bands are those of the planes that differ only along c.
type ChannelBands struct {
	source.Arrangement
	source      source.Planes
	description func() []byte // of the file whose pages are the channels
	stacks      [][]int       // the planes of the source for each plane, by channel
	series      func(plane int) int
	list        *ChannelFiles // nil if the channels are pages

	mu       sync.Mutex
	channels map[int][]metadata.Channel // by series
}

// ChannelsAsBands returns the view of a stack whose channels are files or pages.
// Either list or description may be nil.
func ChannelsAsBands(from source.Planes, list *ChannelFiles, description func() []byte) *ChannelBands {
	all, channel := from.Arranged(), ChannelsOf(from)
	b := &ChannelBands{source: from, description: description, list: list, channels: make(map[int][]metadata.Channel)}
	b.Arrangement, b.stacks = withoutAxis(all, "c")
	b.Banded, b.series = list == nil, b.SeriesOfPlanes()
	for _, stack := range b.stacks {
		slices.SortFunc(stack, func(p, q int) int { return channel[p] - channel[q] })
		if all.Areas != nil && list == nil { // the pages are those of one file
			b.Areas = append(b.Areas, all.Areas[stack[0]])
		}
		if all.Pages != nil {
			b.Pages = append(b.Pages, all.Pages[stack[0]])
		}
	}
	return b
}

// Differs reports whether the first plane's channels cannot be bands. All pages of a QPTIFF lie along c, also its label.
func (b *ChannelBands) Differs(o source.Request) bool {
	var forms []string
	o.Bare = true
	for _, plane := range b.stacks[0] {
		if h, err := b.header(plane, b.forChannel(o)); err == nil { // reading reports it
			forms = append(forms, h.Shape())
		}
	}
	return len(slices.Compact(forms)) > 1
}

// header describes a stored plane.
func (b *ChannelBands) header(plane int, o source.Request) (*source.Header, error) {
	s, err := b.source.Open(plane, o)
	if err != nil {
		return nil, err
	}
	s.Close()
	return s.Describe(), nil
}

// forChannel returns the request that reads a channel with its stored samples.
func (b *ChannelBands) forChannel(o source.Request) source.Request {
	whole := source.Request{
		MaxPixels: o.MaxPixels, Limits: o.Limits, Copy: o.Copy, Bare: o.Bare, Axes: o.Axes, Strict: o.Strict, Salvage: o.Salvage, Depth: samples.Keep, Stored: o.Stored,
		Policy: samples.Policy{Alpha: samples.KeepAlpha, Missing: samples.HeedAll}, Nodata: o.GivenNodata(),
		MaskAsNodata: true, NoPalette: true, // the palette of a channel is only for the screen
	}
	whole.Spare, whole.Shrink = 0, 0

	becomesFloat := o.ForStep().Policy.Use == samples.ToFloats && o.Depth != samples.Eight && o.Depth != samples.Sixteen
	if b.list != nil && b.list.Floats && (o.Policy.Depth == samples.StoredValue || becomesFloat) {
		whole.Depth = samples.Float // NaN displaces no valid sample
	}
	return whole
}

// Open gives the plane the metadata of its first channel.
func (b *ChannelBands) Open(plane int, o source.Request) (source.Source, error) {
	planes, whole := b.stacks[plane], b.forChannel(o)
	if len(planes) == 1 && b.list == nil {
		return b.source.Open(planes[0], o)
	}
	first, err := b.source.Open(planes[0], whole)
	if err != nil {
		return nil, err
	}
	v := &bands{group{View: source.ViewOf(first), planes: b.source, request: whole}}
	h := v.Header
	each, masked := h.Channels, h.Mask == metadata.MaskIsNodata
	err = b.describe(h, plane, whole)
	if err == nil && o.Unscale && b.list == nil {
		err = b.scalesOf(h, planes, whole)
	}
	if err != nil {
		v.Close()
		return nil, err
	}
	h.Stored, h.Kind, h.Banded = layoutOfChannels(h, len(planes)*each), metadata.Colours, b.Banded
	if b.list != nil {
		h.SetNodata(b.list.nodata(h.Type))
		masked = false // one mask cannot mark the missing samples of each band
	} else if h.File.Listed != "" && whole.Nodata == "" && h.Nodata != "" && h.Nodata != h.Stored.Nodata { // the list has chosen the value
		h.Stored.Nodata, h.Corrections = h.Nodata, append(h.Corrections, "holes of channels in a stack")
	}
	h.Deliver = func(s *samples.Step) (source.Source, error) {
		var used []int
		for _, band := range s.Planes() {
			used = append(used, planes[band/each])
		}
		v.stacks = [][]int{slices.Compact(used)}
		v.check = func(firstUsed, other *source.Info, plane int) error {
			if other.Shape() != first.Describe().Shape() {
				return errNotBands(planes[0], plane)
			}
			if b.list == nil && other.Nodata != "" && other.Nodata != firstUsed.Nodata {
				return errNotBands(v.stacks[0][0], plane)
			}
			return nil
		}
		if err := v.survey(); err != nil {
			return nil, err
		}
		work := len(used) * h.Stored.Type.Bytes()
		if work <= h.PixelBytes() && v.keepsOpen { // Read gathers in place; with closed planes, work limits the pieces
			work = 0
		}
		v.divide(math.MaxInt, work)
		v.Cost.Packed, v.Cost.Occupied = true, v.occupied
		v.Cost = v.Cost.WithMemory(&h.Info)
		return v, nil
	}
	if !o.Heeds() && o.Policy.Holds.Type(h.Stored.Type) { // as a stack does
		o.Policy.Depth = max(o.Policy.Depth, samples.KeepDepth)
	}
	if _, err := h.Open(o); err != nil {
		v.Close()
		return nil, err
	}
	if masked && h.Nodata != "" {
		h.Mask = metadata.MaskIsNodata
	}
	return v, nil
}

func errNotBands(plane, other int) error {
	return notice.Errorf("pages %d and %d cannot be bands of one image, since they differ in size, type or nodata; "+
		"choose one with option bands=N", min(plane, other)+1, max(plane, other)+1)
}

// layoutOfChannels returns the layout of so many bands, from the header of the first channel.
func layoutOfChannels(h *source.Header, bands int) samples.Layout {
	l := samples.Plain(bands, 8*h.Type.Bytes())
	if h.Meta.Derivation.EndsWithAlpha() {
		l = samples.Plain(bands-1, l.Bits)
		l.Bands, l.Alpha = bands, bands
	}
	l.Type, l.Planar, l.NotRGB, l.Nodata = h.Type, true, true, h.Stored.Nodata
	if h.Mask == metadata.MaskIsNodata {
		l.Nodata = h.Nodata
	}
	if l.Type != dtype.Uint8 && (l.Type != dtype.Uint16 || h.Depth != 16) {
		l.NoRange = notice.Errorf("samples of type %v need option scale=MIN,MAX: MIN becomes black and MAX white", l.Type)
	}
	return l
}

// describe makes the metadata of a plane's first channel that of the plane.
func (b *ChannelBands) describe(h *source.Header, plane int, whole source.Request) error {
	bare := whole.Bare
	whole.Bare = false
	stored := b.source.Arranged().Series[b.series(plane)].Planes
	if b.list != nil {
		var items []string
		for _, channel := range b.stacks[plane] {
			items = append(items, b.list.Items[channel*len(b.list.Items)/b.source.Arranged().Count])
		}
		h.Meta = h.Meta.WithBands(stored.Names, items, b.list.Differing, h.IsMap())
		h.NoScales, h.NoUnits = b.list.NoScales, b.list.NoScales
		h.ReadBands(len(stored.Names))
		return nil
	}
	b.mu.Lock()
	channels := b.channels[b.series(plane)]
	b.mu.Unlock()
	if channels == nil || !bare {
		var all []metadata.Image
		for _, plane := range b.stacks[plane] {
			own, err := b.header(plane, whole)
			if err != nil {
				return fmt.Errorf("page %d: %w", plane+1, err)
			}
			all = append(all, own.Image)
		}
		var description []byte
		if b.Count == 1 && b.Pages != nil {
			description = b.description()
		}
		h.Meta, channels = h.Meta.WithPages(all, description), stored.ChannelsOf(all, h.Channels)
		b.mu.Lock()
		b.channels[b.series(plane)] = channels
		b.mu.Unlock()
	}
	h.Meta.Derivation = metadata.Paged(channels)
	h.ReadBands(len(channels))
	if !bare && h.Meta.Dialect == metadata.OME || slices.ContainsFunc(channels, func(c metadata.Channel) bool { return c.Colour != "" }) {
		h.Notices = h.Notices.Without(notice.Colours)
	}
	return nil
}

// scalesOf sets the scales of some planes, which become the channels of one image. first is the header of the first of them,
// to which an OME-TIFF gives the scales of all.
func (b *ChannelBands) scalesOf(first *source.Header, planes []int, whole source.Request) error {
	whole.Bare = true
	all := first.Scales(len(planes) * first.Channels)
	for i, plane := range planes {
		h, err := b.header(plane, whole)
		if err != nil {
			return err
		}
		if own := all[i*first.Channels:][:first.Channels]; slices.ContainsFunc(h.FileBands, metadata.Meaning.IsScaled) {
			copy(own, h.Scales(h.Channels))
		} else if slices.ContainsFunc(own, metadata.Meaning.IsScaled) {
			first.Corrections = append(first.Corrections, "scales of later channels")
		}
	}
	first.SetScales(all)
	return nil
}

// bands is a plane of ChannelBands. Its group has the channels that the step of its header reads.
type bands struct{ group }

func (v *bands) Read(b source.Box) error {
	w := workspaces.Get().(*workspace)
	defer workspaces.Put(w)
	step := v.Header.Step
	used, stored := step.Planes(), make([][]byte, v.Header.Stored.Bands)
	each, sample := v.in.Channels, v.in.Type.Bytes()
	return v.eachPiece(b, &w.pages, func(piece source.Box, read pageReader) (err error) {
		rowBytes := piece.Dx() * sample
		// Each row first gets its bands one after the other, in the result's memory if they fit.
		gathered, held := piece.Rows(), source.Borrow(len(used)*rowBytes)
		defer source.Recycle(held)
		if len(used)*sample > b.PixelBytes {
			w.gathered = rowbuf.Resized(w.gathered, piece.Dy()*len(held))
			gathered = rowbuf.In(w.gathered, piece.Dy(), len(held))
		}
		var pixels []byte
		for i, page := 0, 0; i < len(used); i++ {
			if i == 0 || used[i]/each != used[i-1]/each {
				if pixels, err = read(page); err != nil {
					return err
				}
				page++
			}
			for y, row := range gathered {
				rowbuf.Pick(row[i*rowBytes:][:rowBytes], pixels[y*each*rowBytes+used[i]%each*sample:], sample, each*sample)
			}
			stored[used[i]] = held[i*rowBytes:][:rowBytes]
		}
		for y, row := range piece.Rows() {
			copy(held, gathered[y])
			step.Row(row, stored, 0, nil)
		}
		return nil
	})
}
