package raster

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"slices"

	"halorun/internal/codec/metadata"
	"halorun/internal/raster/source"
	"halorun/kernels"
	"halorun/kernels/dtype"
)

// Values of Options.Planes.
const (
	// MainPlanes reads a stack if the image has several planes. The labels and thumbnails of a slide are not planes.
	MainPlanes = "main"
	// AllPlanes reads all pages as a stack, even if there is only one.
	AllPlanes = "all"
)

// Stack reads the planes of an image. It is safe for concurrent use.
type Stack struct {
	*StackInfo
	name     string
	file     file
	planes   source.Planes
	options  Options
	partners partners // may be nil

	prefetches bool // has an effect

	seriesOf func(plane int) int
	closed   source.Counter // of planes and layers
}

// Stack returns all planes, or nil unless Info has a Stack. The Reader itself reads the first one.
func (r *Reader) Stack() *Stack {
	if r.source.Describe().Stack == nil {
		return nil
	}
	return r.stack
}

// openStack opens the planes that the options choose.
func (r *Reader) openStack(f file, o Options) error {
	from, err := f.planes(o)
	if err != nil {
		return err
	}
	a := from.Arranged()
	s := &Stack{StackInfo: o.Known, name: r.name, file: f, planes: from, options: o, seriesOf: a.SeriesOfPlanes()}
	if o.Stacking == OneSeries && o.Planes == MainPlanes && f.Folder && len(a.Series) > 1 && len(a.Series[0].Places) == 1 && a.Groups == nil {
		o.Planes = ""
		return r.open(f, o)
	}
	s.options.PixelSize.Z = stepOfPlanes(a, o.PixelSize)
	single := a.Count == 1 && o.Planes != AllPlanes && a.Groups == nil // a plate of one field stays a plate
	if a.Banded && o.Stacking == ChannelPages && o.Page == 0 && len(o.Bands) != 1 && o.Needs == nil {
		single = false // only a stack can have a page for each channel
	}
	if (!single || o.LastPage > 0) && o.Scale == nil {
		s.options.Depth = cmp.Or(o.Depth, DepthKeep)
	}
	if s.partners, err = f.openPartners(o); err != nil {
		return err
	}
	r.partners, r.openMask = s.partners, f.maskOpener(o, a.First)
	if r.source, err = s.open(0, r.name, o.Known != nil); err != nil {
		return err
	}
	first := r.source.Describe()
	s.options.Chunks, s.prefetches = first.Chunks, r.source.Chunks().Prefetches
	if !single && s.StackInfo == nil {
		if err := s.survey(r.source); err != nil {
			return err
		}
		if err := s.noteLast(first); err != nil {
			return err
		}
	}
	first.Notices = slices.Concat(first.Notices, a.Notices)
	if !single {
		r.stack, first.Stack = s, s.StackInfo
	}
	return nil
}

// open returns a plane with its partners. Errors of reading call it name.
func (s *Stack) open(plane int, name string, bare bool) (source.Source, error) {
	r, err := s.openOwn(plane, bare && s.partners == nil) // they need its place
	if err == nil {
		a := s.planes.Arranged()
		r, err = s.partners.join(r, s.name, a.First+plane, a.Count)
	}
	if err != nil {
		return nil, err
	}
	return source.Checked(r, name), nil
}

// openOwn returns a plane without its partners.
func (s *Stack) openOwn(plane int, bare bool) (source.Source, error) {
	request := s.options.Request
	request.Bare = bare
	r, err := s.options.complete(s.planes.Open(plane, request))
	if all := s.planes.Arranged().Series; err == nil && all != nil {
		h, series := r.Describe(), &all[s.seriesOf(plane)]
		h.Series = len(all)
		if len(series.Places) > 1 {
			h.Z, h.T = series.Z, series.T
		}
	}
	return r, err
}

// formKey is what the planes of a Form have in common.
type formKey struct {
	size, full           [2]int
	channels, depth      int
	sample               dtype.Type
	nodata               dtype.Nodata
	kind                 metadata.Kind
	flags                [6]bool
	mask                 metadata.MaskUse
	space                [32]byte
	palette, names, with string
	reading              Reading
	world                kernels.World
	coarser              metadata.Placement
	pixel                metadata.PixelSize
}

func formKeyOf(r source.Source, o Options) formKey {
	in := r.Describe()
	key := formKey{
		size: [2]int{in.Width, in.Height}, full: in.Full, channels: in.Channels, depth: in.Depth, sample: in.Type, nodata: in.Nodata,
		flags: [...]bool{in.Alpha, in.Tag != metadata.Untagged, in.Intensities, in.NotRGB, in.Narrowed, in.Classes},
		mask:  in.Mask, kind: in.Kind, space: in.Space.Key(), reading: source.ReadingOf(r), coarser: in.Coarser,
	}
	if o.Units.Any() {
		key.world = in.World()
	}
	size := in.PixelSize
	if o.Voxels && size != nil {
		key.pixel = *size
	}
	if in.AllNames != nil {
		key.names = fmt.Sprintf("%q", in.AllNames)
	}
	if in.With != nil {
		key.with = fmt.Sprint(in.With)
	}
	if in.Palette != nil {
		key.palette = fmt.Sprint(in.Palette)
	}
	return key
}

// ErrForms says that a stack exceeds Options.MaxForms.
var ErrForms = errors.New("the pages have too many different sizes or types")

// survey finds the forms of all planes.
func (s *Stack) survey(first source.Source) error {
	a := s.planes.Arranged()
	s.StackInfo = &StackInfo{Arrangement: a, Forms: []source.Form{{Info: first.Describe().Info, Reading: source.ReadingOf(first)}}}
	s.WithAlongZ = slices.ContainsFunc(s.partners, (*partner).hasZ)
	s.options.Voxels = s.options.Voxels && len(a.Series) > 1
	forms, known := make(metadata.Numbers, a.Count), map[formKey]int{formKeyOf(first, s.options): 0}
	look := func(plane int) error {
		if err := s.file.source().Cancelled(); err != nil {
			return err
		}
		r, err := s.open(plane, "", !s.options.Units.Any() && !s.options.Voxels)
		if err != nil {
			return fmt.Errorf("page %d: %w", s.Page(plane), err)
		}
		defer r.Close()
		key := formKeyOf(r, s.options)
		form, ok := known[key]
		if !ok && len(s.Forms) == s.options.MaxForms {
			return ErrForms
		}
		if !ok {
			if r, err = s.open(plane, "", false); err != nil {
				return fmt.Errorf("page %d: %w", s.Page(plane), err)
			}
			defer r.Close()
			form, known[key] = len(s.Forms), len(s.Forms)
			s.Forms = append(s.Forms, source.Form{Plane: plane, Info: r.Describe().Info, Reading: source.ReadingOf(r)})
		}
		forms[plane] = form
		return nil
	}
	alike := make([]bool, a.Count) // to the plane before it in its series
	for _, series := range a.Series {
		for i := 1; a.Alike && i < len(series.Places); i++ {
			alike[series.Plane(i)] = true
		}
	}
	for plane := 1; plane < a.Count; plane++ {
		if alike[plane] || a.Alike && a.Series == nil {
			continue
		}
		if err := look(plane); err != nil {
			return err
		}
	}
	for _, series := range a.Series {
		for i := 1; a.Alike && i < len(series.Places); i++ {
			forms[series.Plane(i)] = forms[series.Plane(0)]
		}
	}
	if len(s.Forms) > 1 {
		s.Form = forms
	} else {
		s.Arrangement = s.partners.withLayers(a, first)
	}
	return s.findStrips(first)
}

// noteLast adds the notices of the last plane to those of the first. Only its header shows that a TIFF is cut off.
func (s *Stack) noteLast(first *source.Header) error {
	if s.Count == 1 || s.Alike {
		return nil
	}
	last, err := s.open(s.Count-1, "", false)
	if err != nil {
		return fmt.Errorf("page %d: %w", s.Page(s.Count-1), err)
	}
	defer last.Close()
	first.Notices = slices.Concat(first.Notices, last.Describe().Notices)
	return nil
}

// Plane returns the Reader of a plane, from 0, whose Info may lack metadata. Closing it leaves the file open. Errors are
// of type *InputError.
func (s *Stack) Plane(plane int) (*Reader, error) { return s.reader(plane, true) }

// Described is Plane with all metadata.
func (s *Stack) Described(plane int) (*Reader, error) { return s.reader(plane, false) }

func (s *Stack) nameOf(plane int) string {
	return fmt.Sprintf("%spage %d", source.MessagePrefix(s.name), s.Page(plane))
}

func (s *Stack) reader(plane int, bare bool) (*Reader, error) {
	lent, err := s.lend(plane, bare)
	if err != nil {
		return nil, err
	}
	return &Reader{name: s.nameOf(plane), source: lent}, nil
}

func (s *Stack) lend(plane int, bare bool) (source.Source, error) {
	name := s.nameOf(plane)
	r, err := s.open(plane, name, bare)
	if err = source.UnlessFailed(s.file.in, err); err != nil {
		return nil, &InputError{Name: name, Err: err}
	}
	if form := s.Forms[s.FormOf(plane)].Info; r.Describe().Shape() != form.Shape() {
		r.Close()
		return nil, &InputError{Name: name, Err: fmt.Errorf("it has %s instead of %s; did the file change?", r.Describe().Shape(), form.Shape())}
	}
	return s.counted(r), nil
}

// counted returns a source whose tally is added to that of the stack when it is closed.
func (s *Stack) counted(r source.Source) source.Source {
	return source.OnClose(r, func() { s.closed.Add(r.Tally()) })
}

// Source returns the file whose pages Arrangement.Pages names, or nil.
func (s *Stack) Source() *io.SectionReader {
	if s.Pages == nil {
		return nil
	}
	return s.file.src
}
