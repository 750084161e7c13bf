package mosaic

import (
	"encoding/binary"
	"errors"
	"fmt"
	"image"
	"io/fs"
	"runtime"
	"slices"
	"sync"

	"halorun/internal/codec/vrt"
	"halorun/internal/raster/source"
	"halorun/internal/raster/view"
	"halorun/internal/samples"
	"halorun/internal/storage"
	"halorun/kernels/dtype"
)

// Parent is what a VRT passes on to a member that is itself a VRT.
type Parent struct {
	pool  *pool  // of the outermost VRT, so that its limits hold for all
	key   string // of the member that the inner VRT is
	depth int
}

// member is a file of a mosaic, at one level. It is decoded in cells.
type member struct {
	*vrt.File
	mosaic     *mosaic
	layers     []*layer
	reduction  float64
	resampling string // of its layers

	mu       sync.Mutex // protects the preparation, which sets the fields below
	prepared bool

	ending     string // of the file that has the level
	level      int
	bands      []int // that are read, from 1
	mask       maskKind
	kind       dtype.Type
	view.Cells // its pixels have the bands and the mask; its key is set before, and is the same whenever an inner VRT is opened again
}

// maskKind says where the mask comes from that follows the bands of a decoded pixel.
type maskKind int

const (
	noMask maskKind = iota
	innerMask
	maskFile
)

// bandChoice returns the bands to read from a file, and whether its mask or key follows them.
type bandChoice func(*source.Header) (bands []int, mask bool, err error)

// open opens the member's file, or one beside it, for the samples that GDAL reads.
func (s *member) open(ending string, level int, choose bandChoice) (r source.Source, err error) {
	m, outer := s.mosaic, s.mosaic.request
	if m.depth >= MaxNesting {
		return nil, ErrNesting
	}
	name, err := LinkName(m.file, s.File)
	if err != nil {
		return nil, err
	}
	if ending != "" && s.Secret != "" { // as in GDAL, since a signature may be valid for one file only
		return nil, fs.ErrNotExist
	}
	f, err := m.file.Link(name + ending)
	if ending != "" && err != nil && storage.MayBeHidden(err, name, m.file.Name()) {
		return nil, fs.ErrNotExist
	} else if err != nil {
		return nil, err
	}
	defer func() {
		if r == nil { // also after a panic of a decoder
			f.Close()
		}
	}()
	o := source.Request{
		MaxPixels: outer.MaxPixels, Memory: outer.Memory / 2, Spare: max(outer.Memory, outer.Spare), Scratch: outer.Scratch, Strict: outer.Strict, Salvage: outer.Salvage,
		Level: level, Depth: samples.Keep, Policy: samples.Policy{Depth: samples.StoredValue}, Alpha: samples.Keep,
	}
	if level < 0 {
		o.Level, o.Shrink = 0, 1<<-level
	}
	h, release, err := m.formats.Parse(f, o, &Parent{m.pool, s.Key + ending, m.depth + 1})
	if err == nil {
		o.Bands, err = asInGDAL(h, choose)
	}
	if err == nil {
		r, err = m.formats.Open(h, o)
	}
	if err = source.UnlessFailed(f, err); err != nil {
		release()
		return nil, err
	}
	return source.OnClose(r, func() {
		release()
		f.Close()
	}), nil
}

// asInGDAL returns Request.Bands, and leaves only plain samples in the header.
func asInGDAL(h *source.Header, choose bandChoice) ([]int, error) {
	l := &h.Stored
	if h.Format == "gif" && l.Palette == nil {
		return nil, errors.New("unsupported GIF whose first frame does not fill the image; convert it with gdal_translate")
	}
	bands, mask, err := choose(h)
	if isConverted(*l) {
		bands = nil
	}
	if !mask {
		l.Masked, l.Key = false, nil
	}
	l.Palette, l.ClearPalette, l.Alpha, l.Associated, l.Nodata, l.Nodatas = nil, false, 0, false, "", nil
	return bands, err
}

// isConverted reports whether GDAL gives a file's colours as RGB and opaque alpha, not as they are stored.
func isConverted(l samples.Layout) bool { return l.Colours == 4 || l.Model != nil }

// smallStream is the most bytes of a member that is read from top to bottom, and fetched when it is opened.
const smallStream = 1 << 20

// prepare reads the header when the member is first needed, and completes its layers.
func (s *member) prepare() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.prepared {
		return nil
	}
	var first source.Header
	r, err := s.open("", 0, func(h *source.Header) ([]int, bool, error) {
		first = *h
		err := s.chooseBands(h)
		return s.bands, s.mask == innerMask, err
	})
	if err != nil {
		return err
	}
	full := r.Describe().Bounds().Max
	if s.File.Width > 0 && full != image.Pt(s.File.Width, s.File.Height) {
		r.Close()
		return fmt.Errorf("it has %d×%d pixels, but the VRT says %d×%d; build the VRT again", full.X, full.Y, s.File.Width, s.File.Height)
	}
	d := &decoder{Source: r, key: s.Key}
	if err := s.chooseLevel(&first); err != nil {
		d.close()
		return err
	}
	if s.level != 0 || s.ending != "" || s.mask == maskFile {
		d.close()
		if d, err = s.newDecoder(); err != nil {
			return err
		}
	}
	if s.mask == innerMask && d.Describe().Channels == len(s.bands) && s.heedsMask() { // which the level lacks
		d.close()
		s.level = 0
		if d, err = s.newDecoder(); err != nil {
			return err
		}
	}
	s.chooseCells(d)
	for _, l := range s.layers {
		l.x, l.y = s.mosaic.Axes(l.Layer, full.X, full.Y)
		l.x, l.y = l.x.In(s.Size.X), l.y.In(s.Size.Y)
		l.sampler = view.Sampler{Cells: &s.Cells, Columns: l.x.Columns, Rows: l.y.Rows}
		if l.sampler.Plan, err = s.planFor(l, &first); err != nil {
			d.close()
			return err
		}
		l.brushes = s.brushes(l, first.Stored)
	}
	s.prepared = true
	if f := d.Describe().File; s.InOrder && f.Size <= smallStream {
		storage.Expect(f.Object, 0, f.Size)
	}
	s.mosaic.pool.park(d, s)
	return nil
}

// heedsMask reports whether any sample depends on the member's mask. NODATA replaces it.
func (s *member) heedsMask() bool {
	return s.resampling != "" || slices.ContainsFunc(s.layers, func(l *layer) bool {
		return slices.ContainsFunc(l.picks, func(p vrt.Pick) bool { return p.Mask || p.UseMask && !p.Keyed })
	})
}

// storedBands returns the type and the number of the bands that GDAL sees.
func storedBands(l samples.Layout) (dtype.Type, int) {
	if isConverted(l) {
		return dtype.Uint8, 4
	}
	return l.Type, l.Bands
}

// chooseBands compares a header with what the VRT says, and decides what is read.
func (s *member) chooseBands(h *source.Header) error {
	l, masks := h.Stored, false
	kind, n := storedBands(l)
	s.bands, s.mask = nil, noMask
	for _, layer := range s.layers {
		for _, p := range layer.picks {
			// With -b, GDAL 3.6 calls some bands Byte, whatever their type. The bands of a VRT may differ.
			excused := p.Type == dtype.Uint8 && kind == s.mosaic.Band(p.To).Type || h.Format == "vrt"
			if p.From >= n {
				return fmt.Errorf("it has no band %d; build the VRT again", p.From+1)
			} else if p.Typed && p.Type != kind && !excused {
				return fmt.Errorf("its samples have type %s, but the VRT says %s; build the VRT again", kind, p.Type)
			}
			s.bands, masks = append(s.bands, p.From+1), masks || layer.NeedsMask(p)
		}
	}
	switch {
	case !masks:
	case h.Format == "jpeg" && hasAppendedMask(h.File.File):
		return errors.New("unsupported JPEG with GDAL's mask after its data; convert it to TIFF with gdal_translate")
	case l.Masked || l.Key != nil:
		s.mask = innerMask
	default:
		switch r, err := s.open(MaskEnding, 0, firstBand); {
		case err == nil:
			s.mask = maskFile
			r.Close()
		case !errors.Is(err, fs.ErrNotExist):
			return fmt.Errorf("its file %s: %w", MaskEnding, err)
		case alphaMasks(l):
			s.bands = append(s.bands, l.Alpha)
		}
	}
	slices.Sort(s.bands)
	s.bands = slices.Compact(s.bands)
	if isConverted(l) {
		s.bands = []int{1, 2, 3}
	}
	return nil
}

// hasAppendedMask reports whether a JPEG ends with the offset of its end marker, as it does after a mask.
func hasAppendedMask(f storage.File) bool {
	var b [4]byte
	info, err := f.Stat()
	if err != nil {
		return false // reading fails too
	}
	_, _ = f.ReadAt(b[:], info.Size-4)
	end := int64(binary.LittleEndian.Uint32(b[:]))
	if end < info.Size/2 || end > info.Size-4 {
		return false
	}
	_, _ = f.ReadAt(b[:2], end-2)
	return string(b[:2]) == "\xff\xd9"
}

func firstBand(*source.Header) ([]int, bool, error) { return []int{1}, false, nil }

// alphaMasks reports whether GDAL takes alpha for the mask of the other bands.
func alphaMasks(l samples.Layout) bool {
	followsColours := l.Alpha == l.Bands && (l.Bands == 2 || l.Bands == 4)
	return followsColours && (l.Type == dtype.Uint8 || l.Type == dtype.Uint16) && !isConverted(l)
}

// chooseLevel chooses the reduced copy that GDAL reads. Negative levels are those of a JPEG's decoder.
func (s *member) chooseLevel(h *source.Header) error {
	s.level, s.ending = 0, ""
	if s.reduction == 0 || s.mask == maskFile {
		return nil
	}
	sizes := [][2]int{{h.Width, h.Height}}
	if len(h.Levels) > 1 {
		s.level = vrt.Level(h.Levels, s.reduction, s.resampling)
		return nil
	}
	r, err := s.open(LevelsEnding, 0, func(h *source.Header) ([]int, bool, error) {
		sizes = append(sizes, h.Levels...)
		if h.Levels == nil {
			sizes = append(sizes, [2]int{h.Width, h.Height})
		}
		return firstBand(h)
	})
	switch {
	case err == nil:
		if level := vrt.Level(sizes, s.reduction, s.resampling); level > 0 && s.mask == noMask {
			s.level, s.ending = level-1, LevelsEnding
		}
		r.Close()
		return nil
	case !errors.Is(err, fs.ErrNotExist):
		return fmt.Errorf("its file %s: %w", LevelsEnding, err)
	}
	for by := 2; h.Format == "jpeg" && by <= 8 && max(h.Width, h.Height) >= 128*by; by *= 2 {
		sizes = append(sizes, [2]int{(h.Width + by - 1) / by, (h.Height + by - 1) / by})
	}
	s.level = -vrt.Level(sizes, s.reduction, s.resampling)
	return nil
}

// chooseCells divides the member into the areas that are decoded at once.
func (s *member) chooseCells(d *decoder) {
	s.kind = d.Describe().Type
	s.Decode, s.Uses = s.decode, s.uses
	s.Spill, s.Shared = s.mosaic.pool.spill, len(s.layers) > 1
	s.Divide(d, d.pixelBytes(), s.mosaic.chunks.Height)
	if s.InOrder && s.staysOpen(d) {
		s.Cells.Height = min(s.Cells.Height, s.mosaic.chunks.Height)
	}
	// The areas of a resampling overlap, but an inner VRT drops its cells when each pixel was read once.
	s.AnyArea = s.AnyArea && d.mask == nil && (s.resampling == "" || !d.Chunks().Caches)
}

// staysOpen reports whether the pool has room for decoders like d of all members beside this one, for each
// goroutine. Otherwise a stream may have to begin again at its top for each cell, so cells should be few.
func (s *member) staysOpen(d *decoder) bool {
	m, area := s.mosaic, s.layers[0].Area
	y := (area.Min.Y + area.Max.Y) / 2
	n := len(m.Under(image.Rect(0, y, m.Width, y+1))) * runtime.GOMAXPROCS(0)
	return m.depth == 0 && n <= maxParked && int64(n)*source.MemoryOf(d) <= m.pool.memory
}

// uses returns how many pixels of the mosaic show a cell.
func (s *member) uses(cell image.Rectangle) (n int) {
	for _, l := range s.layers {
		if l.sampler.Plan != nil {
			part := l.sampler.Plan.Touching(l.shown(l.Area), cell)
			n += part.Dx() * part.Dy()
		} else {
			n += l.x.Count(cell.Min.X, cell.Max.X) * l.y.Count(cell.Min.Y, cell.Max.Y)
		}
	}
	return n
}

// brushes returns the brushes of a layer, by plane.
func (s *member) brushes(l *layer, stored samples.Layout) [][]vrt.Brush {
	m := s.mosaic
	all := make([][]vrt.Brush, len(m.planes))
	for _, p := range l.picks {
		b := vrt.Brush{Pick: p, Band: m.Band(p.To).Type, Gain: m.gain(p.To), Valid: -1}
		b.Src = vrt.Channel{Type: s.kind, At: slices.Index(s.bands, p.From+1), Of: s.PixelBytes / s.kind.Bytes()}
		if l.sampler.Plan != nil {
			b.Src.Type = l.sampler.Plan.Result()
		}
		plane, to := m.channel(p.To)
		b.Dst = to
		if b.Src.At < 0 { // the alpha of converted colours
			b.Src.At = 0
			b.Replace(255)
		}
		if p.Mask && !p.UseMask {
			all[plane] = append(all[plane], b.Cleared())
		}
		if p.UseMask || p.Mask {
			s.applyMask(&b, stored, l.sampler.Plan != nil)
		}
		all[plane] = append(all[plane], b)
	}
	for i := range all {
		all[i] = vrt.Join(all[i])
	}
	return all
}

// applyMask makes a brush skip what the band's mask hides, and paint that mask if the pick says so. The kinds
// of masks are in GDAL's order. A mask that was weighted has samples from 0 to 255.
func (s *member) applyMask(b *vrt.Brush, stored samples.Layout, weighted bool) {
	if stored.Nodatas != nil {
		stored.Nodata = stored.Nodatas[b.From]
	}
	key, keyed := stored.Nodata.Value()
	isAlpha := b.From+1 == stored.Alpha
	switch b.Keyed = b.Keyed && !b.Mask; {
	case s.mask == noMask && keyed:
		b.Keyed, b.Key = true, key
	case b.Keyed: // NODATA replaces the mask
	case isAlpha && !b.Mask:
		b.Valid = b.Src.At
	case s.mask != noMask:
		b.Valid = len(s.bands)
		if b.Mask && weighted {
			b.Src.At = b.Valid
			return
		}
	case alphaMasks(stored) && !isAlpha:
		b.Valid = slices.Index(s.bands, stored.Alpha)
		if b.Mask {
			b.Src.At, b.Ratio = b.Valid, b.Ratio*255/stored.Type.White()
			return
		}
	}
	if b.Mask {
		b.Replace(255)
	}
}
