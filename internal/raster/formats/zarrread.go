package formats

import (
	"context"
	"errors"
	"image"
	"io"
	"io/fs"
	"iter"
	"slices"
	"strings"
	"sync"

	"halorun/internal/codec/zarr"
	"halorun/internal/lazy"
	"halorun/internal/metadata"
	"halorun/internal/notice"
	"halorun/internal/option"
	"halorun/internal/raster"
	"halorun/internal/raster/source"
	"halorun/internal/samples"
	"halorun/internal/storage"
	"halorun/kernels/dtype"
)

var zarrDecoding = raster.Decoding{
	Codec: "halorun/zarr", Doc: "versions 0.1 to 0.5, and plain arrays of Zarr 2 and 3; bool, all integers and floating point; shards; " +
		"uncompressed, Blosc, gzip, LZ4, zlib, zstd; planes as pages (--page) and levels (--input-level)",
	Bands: true, Scale: true, Explains: true, Recognise: isZarr, Parse: parseZarr, Describe: describeZarr,
	Pages:  raster.Paging{Count: zarrPages, Stack: zarrPlanes},
	Refers: raster.Linking{Scope: zarrScope, Listed: listedZarrs, Roots: zarr.RootFiles},
}

func zarrPages(src *io.SectionReader, level int) (int, error) {
	m, err := zarrStore(src, raster.Options{}).First()
	if err != nil {
		return 0, err
	}
	return m.At(level).Pages(), nil
}

var zarrKey = lazy.Regexp(`"(zarr_format|node_type|multiscales|bioformats2raw\.layout|chunk_grid|fill_value)"\s*:`)

func isZarr(begin []byte) bool { return hasPrefix(begin, "{") && zarrKey().Match(begin) }

// zarrStore returns the Zarr that a file describes.
func zarrStore(src *io.SectionReader, asked raster.Options) zarr.Store {
	o := raster.LinksOf(src)
	open := func(name string) (zarr.File, error) {
		if ctx := o.File.Context; ctx != nil && ctx.Err() != nil { // a plate has thousands of files of metadata
			return zarr.File{}, context.Cause(ctx)
		}
		f, err := o.File.Link(name)
		if broken, ok := errors.AsType[storage.BrokenLink](err); ok { // it is not missing, so it must not get the fill value
			err = errors.New(broken.Error())
		}
		if errors.Is(err, storage.ErrForeign) { // an array at the top of a bucket has no group
			err = fs.ErrNotExist
		}
		if err != nil {
			return zarr.File{}, err
		}
		info, err := f.Stat()
		if err != nil {
			f.Close()
			return zarr.File{}, err
		}
		file := zarr.File{SectionReader: io.NewSectionReader(f, 0, info.Size), Closer: f}
		if info.ModTime != 0 {
			file.Version = info
		}
		return file, nil
	}
	var remote *zarr.Remote
	if root, err := o.File.Stat(); err == nil && o.File.Prefetches("") {
		remote = &zarr.Remote{Version: root, Expect: func(name string) { o.File.Expect(storage.Expected{Name: name}, nil) }}
	}
	list := func(folder string) iter.Seq2[string, error] {
		return storage.LinksIn(o.File.Context, o.File.Object, folder, describesArray)
	}
	return zarr.Store{Root: src, Name: o.File.Name(), Open: open, List: list, Remote: remote, Axes: asked.Axes}
}

// prefetchZarr implements Decoder.Locate.
func prefetchZarr(p *zarr.Plane, o raster.Options, area image.Rectangle, v *storage.Prefetch) {
	for _, needed := range p.Locate(area) {
		if needed.Ranges == nil {
			o.File.Expect(storage.Expected{Name: needed.Name, Most: needed.Most, Raw: needed.Raw}, v)
			continue
		}
		v.Later(needed.Raw, func(v *storage.Prefetch) {
			f, err := o.File.Link(needed.Name)
			if err != nil {
				return // reading reports it
			}
			v.AtEnd(func() { f.Close() })
			for at, n := range needed.Ranges {
				v.Add(f.Object, at, n)
			}
		})
	}
}

// zarrImage is an image whose metadata has been read, with what all its pages have in common.
type zarrImage struct {
	*zarr.Image
	first  metadata.Metadata // of page 0 of level 0
	labels func() []string   // LabelFolders, once
	rgb    bool
	npy    bool // it is a zarr.Flat
}

// newZarrImage returns the image with the pages of Options.Level.
func newZarrImage(m *zarr.Image, level int) *zarrImage {
	first := m.Metadata(0, 0)
	stated := metadata.Image{Meta: first}
	stated.Read(m.Bands)
	return &zarrImage{
		Image: m.At(level), first: first, labels: sync.OnceValue(m.LabelFolders), rgb: metadata.AreRGB(stated.FileChannels(m.Bands)),
	}
}

func (m *zarrImage) title() string {
	if m.npy {
		return ".npy"
	}
	return "Zarr"
}

func parseZarr(src *io.SectionReader, o raster.Options) (*source.Header, error) {
	first, err := zarrStore(src, o).First()
	if err != nil {
		return nil, err
	}
	m := newZarrImage(first, o.Level)
	switch pages := m.Pages(); {
	case o.Page == 0 && pages > 1:
		return nil, &raster.PagesError{Pages: pages, Format: m.title()}
	case o.Page > pages:
		return nil, option.Errorf("page", " %d: the %s has the pages 1 to %d", o.Page, m.title(), pages)
	}
	return m.header(max(1, o.Page)-1, o.LayerCache(), o)
}

// header describes a page, from 0. cache is the memory for chunks that have other pages, too.
func (m *zarrImage) header(page int, cache int64, o raster.Options) (*source.Header, error) {
	h := &source.Header{Orientation: 1, Levels: m.sizes(o)}
	level, err := o.LevelAmong(h.Levels, h.Orientation)
	if err != nil {
		return nil, err
	}
	for i := len(h.Levels); i < len(m.Levels); i++ {
		covering, thickness := m.Covering(i, page)
		h.Slabs = append(h.Slabs, source.Slab{Page: covering + 1, Thickness: thickness})
	}
	found := m.Search(level, listZarr(o.File), o.Chunks)
	p := m.Plane(level, page)
	h.Info = raster.Info{
		Width: p.Width, Height: p.Height, Meta: m.first,
		Chunks: found, Notices: slices.Clone(m.Notices),
	}
	h.Corrections = slices.Clone(m.Corrections)
	h.Kind = m.BandKind()
	if o.Chunks == zarr.Unsearched && o.Policy.Depth != samples.StoredValue { // later openings save the request
		h.Notices.Add(zarr.LabelsNotices(m.labels())...)
	}
	if o.Level > 0 || page > 0 && !o.Bare {
		h.Meta = m.Metadata(max(0, o.Level), page)
	}
	switch {
	case found == zarr.NoChunk:
		h.Notices.Add(notice.Of("no chunk was found, so all samples are the fill value").
			Advise("unless the image is empty, check that the Zarr is complete"))
	case found == zarr.NoneInSample:
		h.Notices.Add(notice.Of("no chunk was found in a sample from all parts, and missing chunks have the fill value").
			Advise("unless the image is almost empty, check that the Zarr is complete"))
	case found == zarr.NestedChunk && m.Plain:
		h.Corrections = append(h.Corrections, "nested chunks of Zarr")
	}
	h.Stored, h.Downsample = m.layout(p), p.Downsample
	if o.Level == source.AutoLevel {
		h.Full = h.Levels[0]
	}
	if at, ok := p.Contiguous(); ok {
		rowBytes := p.Width * m.Bands * m.Size
		h.Stored.Planar = false
		h.SetPlace(rowBytes, func(y int) int64 { return at + int64(y)*int64(rowBytes) })
		return h, nil
	}
	h.Deliver = func(s *samples.Step) (source.Source, error) {
		if o.AsksLeast() {
			cache = 0
		}
		p.Deliver(s, int(cache))
		each, shared := p.Memory()
		d := m.decoder(h, p, o)
		d.Cost.Memory.Full += shared
		if most := o.MostForChunk(); each > most {
			return nil, notice.Errorf("decoding a chunk of this Zarr takes %s of memory, more than the limit of %s; raise option memory, or save the array with smaller chunks",
				source.Mebibytes(each, true), source.Mebibytes(most, false))
		}
		return d, nil
	}
	return h, nil
}

// decoder returns the source of a plane or layer that has its step.
func (m *zarrImage) decoder(h *source.Header, p *zarr.Plane, o raster.Options) *source.Decoder {
	c := source.Chunks{Packed: p.Compression != "none"}
	list := func(folder string) iter.Seq2[string, error] { return listChunks(o.File, folder) }
	c.Occupied = func() ([]image.Rectangle, bool) { return p.Stored(list) }
	c.Work, _ = p.Memory()
	c.Width, c.Height = p.Block()
	var locate func(image.Rectangle, *storage.Prefetch)
	switch {
	case m.npy && storage.TakesPrefetch(o.File.Object):
		locate = func(area image.Rectangle, v *storage.Prefetch) { prefetchNPY(p, o, area, v) }
	case !m.npy && o.File.Prefetches(""):
		c.Width, c.Height = p.Joined()
		locate = func(area image.Rectangle, v *storage.Prefetch) { prefetchZarr(p, o, area, v) }
	}
	d := h.Decoder(c, func(b source.Box) error { return p.ReadAreas(b.Min.X, b.Min.Y, b.Planes) })
	d.Locate, d.Decoded = locate, p.Decoded
	return d
}

// sizes returns Header.Levels. Those with fewer planes count only if the options name a level.
func (m *zarrImage) sizes(o raster.Options) (levels [][2]int) {
	for _, l := range m.Levels {
		if l.Depth < m.Levels[0].Depth && o.Level <= 0 {
			break
		}
		levels = append(levels, [2]int{l.Width, l.Height})
	}
	return levels
}

// layout treats samples as those of a .npy.
func (m *zarrImage) layout(p *zarr.Plane) samples.Layout {
	l := samples.Plain(m.Bands, 8*m.Size)
	if m.Alpha {
		l = samples.Plain(m.Bands-1, 8*m.Size)
		l.Masked = m.Masked
	}
	if m.Alpha && !m.Masked {
		l.Bands, l.Alpha = m.Bands, m.Bands
	}
	l.Type, l.Big, l.Planar, l.Nodata = m.Type, m.Big, !p.Interleaved, m.Nodata
	if m.Name == "bool" {
		l.White, l.Stretched = 1, true
	}
	l.NotRGB, l.BeginsWithRGB = l.NotRGB || !m.rgb, m.RGB
	if m.Type != dtype.Uint8 {
		l.NoRange = notice.Errorf("a %s of type %s needs option scale=MIN,MAX: MIN becomes black and MAX white", m.title(), m.Name)
	}
	return l
}

func describeZarr(src *io.SectionReader, d *raster.Description) error {
	store := zarrStore(src, raster.Options{Axes: d.GivenAxes})
	contents, err := store.Contents()
	if err != nil {
		return err
	}
	m, err := store.Image(contents, 0)
	if err != nil {
		return err
	}
	for _, l := range m.Levels {
		level := raster.Level{Width: l.Width, Height: l.Height, Tiled: true, BlockWidth: l.ChunkWidth, BlockHeight: l.ChunkHeight, Compression: l.Compression}
		if m.Levels[0].Depth > 1 {
			level.Depth, level.BlockDepth = l.Depth, l.ChunkDepth
		}
		d.Levels = append(d.Levels, level)
	}
	describeArray(d, m)
	d.Kind = m.Kind
	if len(contents.Folders) > 1 || contents.Groups != nil {
		d.Kind = strings.TrimPrefix(d.Kind+", "+contents.String(), ", ")
	}
	return nil
}

// describeArray describes the pages and samples of an array.
func describeArray(d *raster.Description, m *zarr.Image) {
	d.Pages, d.Image.Meta = m.Pages(), m.Metadata(0, 0)
	d.Image.Kind = m.BandKind()
	d.LabelFolders = m.LabelFolders
	for _, a := range m.Axes {
		if a.Size != 1 {
			d.Axes = append(d.Axes, raster.Dimension{Name: a.Name, Size: a.Size})
		}
	}
	d.Samples = source.Samples{Type: m.Name, Bands: m.Bands, Alpha: m.Alpha, Planar: m.Bands > 1 && !m.Plane(0, 0).Interleaved}
}
