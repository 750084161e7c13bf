package formats

import (
	"image"
	"io"
	"math"
	"slices"
	"strings"

	"halorun/internal/codec/pyramid"
	"halorun/internal/codec/tiff"
	"halorun/internal/metadata"
	"halorun/internal/notice"
	"halorun/internal/raster"
	"halorun/internal/raster/source"
	"halorun/internal/samples"
	"halorun/internal/storage"
)

var _ = raster.Register(raster.Format{
	Name: "tiff", Title: "TIFF", Extensions: []string{"tif", "tiff"}, Others: []string{"btf", "tf8", "svs", "ndpi", "qptiff"}, MediaType: "image/tiff", Order: 30,
	Reads: raster.Decoding{
		Code: raster.Code{Codec: "halorun/tiff", Doc: "also BigTIFF and slides; 1 to 16 bits, integers of 32 and 64, floating point of 16 to 64; " +
			"grey, RGB, RGBA, palette, CMYK, YCbCr, CIE Lab, up to 1,024 bands; masks; strips, tiles, planes; " +
			"uncompressed, LZW, deflate, zstd, PackBits, LZMA, LERC, WebP, JPEG (also old-style), JPEG 2000, " +
			"SGI LogL and LogLuv (not of 24 bits), fax (RLE, Group 3 and 4); pages (--page) and levels (--input-level)"},
		Bands: true, Scale: true, Explains: true,
		Recognise: isTIFF, Refuse: refuseTIFF, Parse: parseTIFF, Describe: describeTIFF,
		Pages: raster.Paging{
			Count: func(src *io.SectionReader, _ int) (int, error) { return tiff.Pages(src, src.Size()) },
			Stack: tiffPlanes, MayBeChannels: tiff.MayHaveChannels, OMEXML: tiff.OMEXML,
		},
		Refers: raster.Linking{Scope: tiffScope, Joins: tiffJoins, Seldom: true},
	},
	Writes: raster.Encoding{
		Code: raster.Code{Codec: "halorun/tiff", Revision: 1, Doc: "all types, any number of bands, or a palette; stacks; " +
			"tiles with --block, overviews with --pyramid; BigTIFF from 4 GiB on"},
		Purpose: "for other programs", Types: raster.AllTypes, AnyBands: true, Palette: true, Alpha: true, Usual: "none",
		Compressions: tiffCompressions, UsesCompressor: tiffUsesCompressor, Meta: tiffCapacity,
		Levels: raster.LevelsOnRequest, Masks: raster.KeepsMasks, White: raster.WhiteAsHint,
		Pages: true, OME: "ome-tiff", Rules: tiffRules{},
		Check:   func(o raster.Output) error { return tiffOutput(o).Check() },
		Parts:   true,
		Encoder: func(o raster.Output) raster.Encoder { return checked(tiff.NewEncoder(tiffOutput(o))) },
		Header:  tiffHeader, Joiner: tiffJoiner,
		Container: func(o raster.Output) (pyramid.Container, error) { return tiffTiles(o, tiff.Plain) },
		Plane:     func(o raster.Output) (pyramid.Container, error) { return tiff.NewStrips(tiffOutput(o)) },
		Stack:     tiffStack, Reorder: tiffReorder,
	},
})

// tiffExpansion is the largest number of pixels that one byte of a TIFF can hold: eight rows of a
// fax, each of 65,536 pixels. Package tiff checks the size of each strip more closely.
const tiffExpansion = 8 * 65536

// parseTIFF reads the directory of a page.
func parseTIFF(src *io.SectionReader, o raster.Options) (*source.Header, error) {
	m, err := tiff.Parse(src, src.Size(), tiffOptions(o, o.File.Object))
	if err != nil {
		return nil, err
	}
	return tiffImageHeader(m, o, nil), nil
}

// tiffOptions returns the options for a page in the given file.
func tiffOptions(o raster.Options, object storage.Object) tiff.Options {
	options := tiff.Options{Page: o.Page, Tolerated: o.Tolerated(), SRGB: o.SRGB, Level: o.LevelAmong, Whole: 2 * o.Block}
	if storage.IsRemote(object) {
		options.Expect = func(at, n int64) { storage.Expect(object, at, n) }
	}
	return options
}

// mayMistakeAlpha reports whether a job treats alpha unlike a band, although no option says that there is alpha.
func mayMistakeAlpha(o raster.Request) bool {
	p := o.Policy
	isChosen := o.Axes != "" || len(o.Bands) > 0 || o.Alpha != "" || o.Background != nil
	onlyMoves := p.Use == samples.Picks && p.Alpha == samples.KeepAlpha && p.Meaning != samples.Classes && p.Depth != samples.StoredValue
	return !isChosen && !onlyMoves
}

// tiffImageHeader returns the header of a page. member is nil unless the planes are in several files.
func tiffImageHeader(m *tiff.Image, o raster.Options, member *tiffMember) *source.Header {
	object := o.File.Object
	h := source.NewHeader(m.Width, m.Height, m.Stored)
	h.Meta, h.Kind, h.White = m.Meta, m.Kind, m.White
	h.Compression = m.Compression
	h.Orientation, h.Corrections = m.Orientation, m.Corrections
	if m.Kind == metadata.Channels || strings.Contains(o.Axes, "c") {
		h.TakeAsChannels(o.Request)
	} else if m.Array && m.Stored.Alpha == 4 && mayMistakeAlpha(o.Request) {
		h.Notices.Add(notice.Of("channel 4 counts as alpha, since tifffile stores any four channels as RGBA").
			Use("axes", "if they are not colours, name the array's axes with {}, such as cyx or yxc"))
	}
	if !m.Sparse() && member == nil { // the size of INPUT says nothing about another file
		h.Expansion = tiffExpansion
	}
	h.Levels, h.Downsample = m.Levels, m.Downsample
	if o.Level == source.AutoLevel {
		h.Full = source.Upright(m.Levels[0], m.Orientation)
	}
	h.Deliver = func(s *samples.Step) (source.Source, error) {
		if err := m.Deliver(s); err != nil {
			return nil, err
		}
		h.Notices = slices.Concat(m.Notices, h.Notices)
		if rowBytes, offset, open := m.Place(); open && member == nil {
			return h.Uncompressed(&source.Rows{Bytes: rowBytes, Offset: offset}), nil
		}
		c := source.Chunks{Work: m.Memory(), Packed: m.Compression != string(tiff.None), FromTop: !m.Random(), Occupied: m.Occupied}
		c.Width, c.Height = m.Block()
		d := h.Decoder(c, func(b source.Box) error { return m.ReadArea(b.Min.X, b.Min.Y, b.Rows()) })
		d.Decoded, d.Damage = m.Decoded, m.Damage
		if member != nil {
			return member.deliver(m, d), nil
		}
		if storage.TakesPrefetch(object) {
			d.Locate = func(area image.Rectangle, v *storage.Prefetch) {
				m.Locate(area, func(at, n int64) { v.Add(object, at, n) })
			}
		}
		return d, nil
	}
	return h
}

// isTIFF reports whether a file begins like a TIFF or BigTIFF.
var isTIFF = beginsWith("II*\x00", "MM\x00*", "II+\x00", "MM\x00+")

// refuseTIFF returns an error for a camera's raw file, and for DICOM that is not also a valid TIFF.
func refuseTIFF(f raster.File, begin []byte, o raster.Options) error {
	name := f.Source().Name()
	kind := raster.CameraRawKind(name)
	if (kind != "" && o.Bands == nil) || tiff.IsCameraRaw(f.Content, f.Content.Size(), o.Bands != nil) {
		return &raster.CameraRawError{Kind: kind}
	}
	if raster.IsDICOM(begin) {
		if _, err := tiff.Describe(f.Content, f.Content.Size()); err != nil {
			return raster.Unsupported(name, begin)
		}
	}
	return nil
}

func describeTIFF(src *io.SectionReader, d *raster.Description) error {
	t, err := tiff.Describe(src, src.Size())
	if err != nil {
		return err
	}
	d.Kind, d.Pages, d.Levels, d.Orientation, d.Image.Meta = t.Kind, t.Pages, t.Levels, t.Orientation, t.Meta
	if t.Meta.MarksLabels() && t.Bands == 1 && !strings.HasPrefix(t.Sample, "float") {
		d.Image.Kind = metadata.Labels
	}
	if d.Pages > 1 || tiff.ForeignDescription(src) != nil {
		describePlanes(d, raster.File{Format: raster.Named("tiff"), Content: src, In: raster.LinksOf(src).File.File})
	}
	d.Samples = source.Samples{Type: t.Sample, Bands: t.Bands, Alpha: t.Alpha, Palette: t.Palette, Planar: t.Planar}
	return nil
}

// describePlanes describes the axes and the channels of a TIFF, as far as they can be read.
func describePlanes(d *raster.Description, f raster.File) {
	var o raster.Options
	o.Axes, o.Planes = d.GivenAxes, raster.MainPlanes
	from, err := tiffPlanes(f, o)
	if err != nil || from.Arranged().Series == nil {
		return
	}
	a := from.Arranged()
	if s, ok := from.(*tiffSource); ok && s.members != nil {
		d.Pages = max(d.Pages, a.Count)
	}
	if len(a.Series) > 1 {
		d.Image.Series = len(a.Series)
	}
	first := a.Series[0]
	sizes := map[rune]int{'z': first.Z.Size, 'c': first.Channels(), 't': first.T.Size}
	for _, axis := range slices.Backward([]rune(strings.ToLower(first.DimensionOrder()))) {
		if sizes[axis] > 1 && !(first.Guessed && axis == 'z') {
			d.Axes = append(d.Axes, raster.Dimension{Name: string(axis), Size: sizes[axis]})
		}
	}
	if first.Channels() == 1 {
		return
	}
	bands := f.ChannelBands(from)
	s, err := bands.Open(bands.Series[0].Plane(0), raster.Request{MaxPixels: math.MaxInt64, Bands: []int{1}, Bare: true})
	if err == nil {
		h := s.Describe()
		d.Image.Channels, d.Image.Meta.Derivation = h.Stored.Bands, metadata.Paged(h.FileChannels(h.Stored.Bands))
		s.Close()
	}
}
