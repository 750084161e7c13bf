package raster

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"image"
	"io/fs"
	"path/filepath"
	"runtime"
	"slices"
	"sync"

	"halorun/internal/codec/samples"
	"halorun/internal/codec/vrt"
	"halorun/internal/storage"
	"halorun/kernels/dtype"
)

// nest is what a VRT tells those among its sources.
type nest struct {
	spill *spill // of the outermost VRT, so that its limits hold for all
	key   string // of the source that the inner VRT is
	depth int
}

const maxNesting = 8

var errNesting = fmt.Errorf("VRTs refer to each other in a circle, or more than %d levels deep", maxNesting)

// GDAL finds the mask and the reduced copies of a file under its name with these endings.
const maskEnding, levelsEnding = ".msk", ".ovr"

// source is a file of a mosaic, at one level. It is decoded in cells.
type source struct {
	*vrt.File
	mosaic     *mosaic
	layers     []*layer
	reduction  float64
	resampling string // of its layers

	mu       sync.Mutex // protects the preparation, which sets the fields below
	prepared bool

	ending   string // of the file that has the level
	level    int
	bands    []int // that are read, from 1
	mask     maskKind
	kind     dtype.Type
	cellGrid // its pixels have the bands and the mask; its key is set before, and is the same whenever an inner VRT is opened again
}

// maskKind says where the mask comes from that follows the bands of a decoded pixel.
type maskKind int

const (
	noMask maskKind = iota
	innerMask
	maskFile
)

// sourceName returns the name of a VRT's file for Options.link.
func (o Options) sourceName(f *vrt.File) (string, error) {
	if f.BesideVRT {
		return cmp.Or(f.Secret, f.Name), nil
	}
	return storage.Absolute(o.file.Object, f.Name)
}

// blame makes an error name the source.
func blame(s *vrt.File, err error) error {
	switch path := new(fs.PathError); {
	case errors.Is(err, errNesting):
		return errNesting
	case errors.Is(err, errMultiplies):
		return errMultiplies
	case errors.Is(err, fs.ErrNotExist) && !s.BesideVRT && !filepath.IsAbs(s.Name):
		return fmt.Errorf("source %s: the file does not exist; its name is relative to the folder in which gdalbuildvrt ran, so work there", s.Name)
	case errors.Is(err, fs.ErrNotExist), errors.As(err, &path): // InputError would take these for errors of the VRT
		return errors.New("source " + (&InputError{s.Name, err}).Error())
	}
	return fmt.Errorf("source %s: %w", s.Name, err)
}

// open opens the source's file, or one beside it, for the samples that GDAL reads. choose gets the header as
// the format has parsed it, and returns the bands and whether the mask or key follows them.
func (s *source) open(ending string, level int, choose func(*header, storage.File) (bands []int, mask bool, err error)) (r *Reader, err error) {
	outer := s.mosaic.options
	if outer.nest.depth >= maxNesting {
		return nil, errNesting
	}
	name, err := outer.sourceName(s.File)
	if err != nil {
		return nil, err
	}
	if ending != "" && s.Secret != "" { // as in GDAL, since a signature may be valid for one file only
		return nil, fs.ErrNotExist
	}
	f, err := outer.link(name + ending)
	if ending != "" && err != nil && storage.MayBeHidden(err, name, outer.name()) {
		return nil, fs.ErrNotExist
	} else if err != nil {
		return nil, err
	}
	defer func() {
		if r == nil { // also after a panic of a decoder, from which Reader recovers
			f.Close()
		}
	}()
	o := Options{
		MaxPixels: outer.MaxPixels, Memory: outer.Memory / 2, Spare: max(outer.Memory, outer.Spare), Scratch: outer.Scratch, Strict: outer.Strict,
		Page: 1, Level: level, Depth: DepthKeep, Policy: samples.Policy{Depth: samples.StoredValue}, Strip: true, Alpha: AlphaKeep,
		nest: &nest{outer.nest.spill, s.key + ending, outer.nest.depth + 1},
	}
	if level < 0 {
		o.Level, o.Shrink = 0, func(int, int) int { return 1 << -level }
	}
	o.adapt = func(h *header, o *Options) (err error) {
		l, mask := &h.stored, false
		if h.Format == "gif" && l.Palette == nil {
			return errors.New("unsupported GIF whose first frame does not fill the image; convert it with gdal_translate")
		}
		o.Bands, mask, err = choose(h, f)
		if isConverted(*l) {
			o.Bands = nil
		}
		if !Named(h.Format).Data {
			h.orientation = 1
		}
		if !mask {
			l.Masked, l.Key = false, nil
		}
		l.Palette, l.ClearPalette, l.Alpha, l.Associated, l.Nodata, l.Nodatas = nil, false, 0, false, "", nil
		return err
	}
	r, err = open(f, "", o)
	if storage.Failure(f.Object) != nil {
		return nil, storage.Failure(f.Object)
	}
	return r, err
}

// isConverted reports whether GDAL gives a file's colours as RGB and opaque alpha, not as they are stored.
func isConverted(l samples.Layout) bool { return l.Colours == 4 || l.Model != nil }

// smallStream is the most bytes of a source that is read from top to bottom, and fetched when it is opened.
const smallStream = 1 << 20

// prepare reads the header when the source is first needed, and completes its layers.
func (s *source) prepare() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.prepared {
		return nil
	}
	var first header
	r, err := s.open("", 0, func(h *header, file storage.File) ([]int, bool, error) {
		first = *h
		err := s.chooseBands(h, file)
		return s.bands, s.mask == innerMask, err
	})
	if err != nil {
		return err
	}
	full := image.Pt(r.info.Width, r.info.Height)
	if s.Width > 0 && full != image.Pt(s.Width, s.Height) {
		r.Close()
		return fmt.Errorf("it has %d×%d pixels, but the VRT says %d×%d; build the VRT again", full.X, full.Y, s.Width, s.Height)
	}
	d := &decoder{Reader: r, key: s.key}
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
	if s.mask == innerMask && d.info.Channels == len(s.bands) && s.heedsMask() { // which the level lacks
		d.close()
		s.level = 0
		if d, err = s.newDecoder(); err != nil {
			return err
		}
	}
	s.chooseCells(d)
	for _, l := range s.layers {
		l.x, l.y = s.mosaic.Axes(l.Layer, full.X, full.Y)
		l.x, l.y = l.x.In(s.size.X), l.y.In(s.size.Y)
		if l.plan, err = s.planFor(l, &first); err != nil {
			d.close()
			return err
		}
		l.brushes = s.brushes(l, first.stored)
	}
	s.prepared = true
	if s.inOrder && d.size <= smallStream {
		storage.Expect(d.file.Object, 0, d.size)
	}
	s.mosaic.spill.park(d, s)
	return nil
}

// heedsMask reports whether any sample depends on the source's mask. NODATA replaces it.
func (s *source) heedsMask() bool {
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
func (s *source) chooseBands(h *header, file storage.File) error {
	l, masks := h.stored, false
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
	case h.Format == "jpeg" && hasAppendedMask(file):
		return errors.New("unsupported JPEG with GDAL's mask after its data; convert it to TIFF with gdal_translate")
	case l.Masked || l.Key != nil:
		s.mask = innerMask
	default:
		switch r, err := s.open(maskEnding, 0, firstBand); {
		case err == nil:
			s.mask = maskFile
			r.Close()
		case !errors.Is(err, fs.ErrNotExist):
			return fmt.Errorf("its file %s: %w", maskEnding, err)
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

func firstBand(*header, storage.File) ([]int, bool, error) { return []int{1}, false, nil }

// alphaMasks reports whether GDAL takes alpha for the mask of the other bands.
func alphaMasks(l samples.Layout) bool {
	return l.Alpha == l.Bands && (l.Bands == 2 || l.Bands == 4) && (l.Type == dtype.Uint8 || l.Type == dtype.Uint16) && !isConverted(l)
}

// chooseLevel chooses the reduced copy that GDAL reads. Negative levels are those of a JPEG's decoder.
func (s *source) chooseLevel(h *header) error {
	s.level, s.ending = 0, ""
	if s.reduction == 0 || s.mask == maskFile {
		return nil
	}
	sizes := [][2]int{{h.Width, h.Height}}
	if len(h.levels) > 1 {
		s.level = vrt.Level(h.levels, s.reduction, s.resampling)
		return nil
	}
	r, err := s.open(levelsEnding, 0, func(h *header, f storage.File) ([]int, bool, error) {
		sizes = append(sizes, h.levels...)
		if h.levels == nil {
			sizes = append(sizes, [2]int{h.Width, h.Height})
		}
		return firstBand(h, f)
	})
	switch {
	case err == nil:
		if level := vrt.Level(sizes, s.reduction, s.resampling); level > 0 && s.mask == noMask {
			s.level, s.ending = level-1, levelsEnding
		}
		return r.Close()
	case !errors.Is(err, fs.ErrNotExist):
		return fmt.Errorf("its file %s: %w", levelsEnding, err)
	}
	for by := 2; h.Format == "jpeg" && by <= 8 && max(h.Width, h.Height) >= 128*by; by *= 2 {
		sizes = append(sizes, [2]int{(h.Width + by - 1) / by, (h.Height + by - 1) / by})
	}
	s.level = -vrt.Level(sizes, s.reduction, s.resampling)
	return nil
}

// chooseCells divides the source into the areas that are decoded at once.
func (s *source) chooseCells(d *decoder) {
	s.kind = d.info.Type
	s.divide(d.Reader, d.pixelBytes(), s.mosaic.grid.Height)
	if s.inOrder && s.staysOpen(d) {
		s.cell.Y = min(s.cell.Y, s.mosaic.grid.Height)
	}
	// The areas of a resampling overlap, but an inner VRT drops its cells when each pixel was read once.
	s.anyArea = s.anyArea && d.mask == nil && (s.resampling == "" || !d.keepsCells())
}

// staysOpen reports whether the spill buffer has room for decoders like d of all sources beside this one, for each
// goroutine. Otherwise a stream may have to begin again at its top for each cell, so cells should be few.
func (s *source) staysOpen(d *decoder) bool {
	m, area := s.mosaic, s.layers[0].Area
	y := (area.Min.Y + area.Max.Y) / 2
	n := len(m.Under(image.Rect(0, y, m.Width, y+1))) * runtime.GOMAXPROCS(0)
	return m.options.nest.depth == 0 && n <= maxParked && int64(n)*d.Memory() <= m.spill.memory/2
}

// uses returns how many pixels of the mosaic show a cell.
func (s *source) uses(cell image.Rectangle) (n int) {
	for _, l := range s.layers {
		if l.plan != nil {
			part := l.plan.Touching(l.shown(l.Area), cell)
			n += part.Dx() * part.Dy()
		} else {
			n += l.x.Count(cell.Min.X, cell.Max.X) * l.y.Count(cell.Min.Y, cell.Max.Y)
		}
	}
	return n
}

// brushes returns the brushes of a layer, by plane.
func (s *source) brushes(l *layer, stored samples.Layout) [][]vrt.Brush {
	m := s.mosaic
	all := make([][]vrt.Brush, len(m.planes))
	for _, p := range l.picks {
		b := vrt.Brush{Pick: p, Band: m.Band(p.To).Type, Gain: m.gain(p.To), Valid: -1}
		b.Src = vrt.Channel{Type: s.kind, At: slices.Index(s.bands, p.From+1), Of: s.pixelBytes / s.kind.Bytes()}
		if l.plan != nil {
			b.Src.Type = l.plan.Result()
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
			s.applyMask(&b, stored, l.plan != nil)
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
func (s *source) applyMask(b *vrt.Brush, stored samples.Layout, weighted bool) {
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
