package raster

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"sync/atomic"

	"halorun/internal/codec/metadata"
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

// StackInfo describes all planes of a stack.
type StackInfo struct {
	*Arrangement
	Forms []Form           // the first is that of plane 0
	Form  metadata.Numbers `json:",omitempty"` // of each plane; nil if there is only one
	// WithAlongZ says that a partner has planes of its own along z.
	WithAlongZ bool `json:",omitempty"`
}

// Form describes the planes whose samples the same stages can compute, by the first of them.
type Form struct {
	Plane   int
	Info    Info
	Reading Reading
	// Strip is nil if each plane must be read by itself. Among several forms, only those with layers have one.
	Strip *Strip `json:",omitempty"`
}

// FormOf returns the index in Forms for a plane.
func (s *StackInfo) FormOf(plane int) int {
	if s.Form == nil {
		return 0
	}
	return s.Form[plane]
}

// Stack reads the planes of an image. It is safe for concurrent use.
type Stack struct {
	*StackInfo
	name     string
	file     file
	source   planeSource
	options  Options
	partners partners // may be nil

	prefetches bool // has an effect

	decoded atomic.Int64 // pixels, of closed planes and of layers
	damage  atomic.Int64 // the worst, of closed planes
}

// Stack returns all planes, or nil unless Info has a Stack. The Reader itself reads the first one.
func (r *Reader) Stack() *Stack { return r.stack }

// openStack is open for Options.Planes.
func (f file) openStack(name string, o Options) (_ *Reader, err error) {
	source, err := f.planes(o)
	if err != nil {
		return nil, err
	}
	s := &Stack{StackInfo: o.Known, name: name, file: f, source: source, options: o}
	a := source.arrangement()
	if o.Stacking == OneSeries && o.Planes == MainPlanes && f.Folder && len(a.Series) > 1 && len(a.Series[0].Places) == 1 && a.Groups == nil {
		o.Planes = ""
		return open(f.in, name, o)
	}
	s.options.PixelSize.Z = a.stepOfPlanes(o.PixelSize)
	single := a.Count == 1 && o.Planes != AllPlanes && a.Groups == nil // a plate of one field stays a plate
	if a.Banded && o.Stacking == ChannelPages && o.Page == 0 && len(o.Bands) != 1 && o.Needs == nil {
		single = false // only a stack can have a page for each channel
	}
	if (!single || o.LastPage > 0) && o.Scale == nil {
		s.options.Depth = cmp.Or(o.Depth, DepthKeep)
	}
	if s.partners, err = f.openPartners(o); err != nil {
		return nil, err
	}
	defer func() {
		if err != nil {
			s.partners.Close()
		}
	}()
	first, err := s.open(0, o.Known != nil)
	if err != nil {
		return nil, err
	}
	first.partners, first.openMask = s.partners, f.maskOpener(o, a.First)
	s.options.Chunks, s.prefetches = first.info.Chunks, first.prefetcher() != nil
	if !single && s.StackInfo == nil {
		if err := s.survey(first); err != nil {
			return nil, err
		}
		if err := s.noteLast(first); err != nil {
			return nil, err
		}
	}
	first.info.Notices = slices.Concat(first.info.Notices, a.Notices)
	if !single {
		first.stack, first.info.Stack = s, s.StackInfo
	}
	return first, nil
}

func (s *Stack) open(plane int, bare bool) (*Reader, error) {
	r, err := s.openAlone(plane, bare && s.partners == nil) // they need its place
	if err != nil || s.partners == nil {
		return r, err
	}
	a := s.source.arrangement()
	return s.partners.join(r, a.First+plane, a.Count)
}

// openAlone is open without the partners.
func (s *Stack) openAlone(plane int, bare bool) (*Reader, error) {
	h, err := s.source.parse(plane, s.options, bare)
	var r *Reader
	if err == nil {
		r, err = s.file.reader(h, s.options)
	}
	if err != nil {
		return nil, err
	}
	r.name = s.name
	return r, nil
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

func (r *Reader) formKey(o Options) formKey {
	in := r.info
	key := formKey{
		size: [2]int{in.Width, in.Height}, full: in.Full, channels: in.Channels, depth: in.Depth, sample: in.Type, nodata: in.Nodata,
		flags: [...]bool{in.Alpha, in.Tag != metadata.Untagged, in.Intensities, in.NotRGB, in.Narrowed, in.Classes},
		mask:  in.Mask, kind: in.Kind, space: in.Space.Key(), reading: r.Reading(), coarser: in.Coarser,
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
func (s *Stack) survey(first *Reader) error {
	a := s.source.arrangement()
	s.StackInfo = &StackInfo{Arrangement: a, Forms: []Form{{Info: first.info, Reading: first.Reading()}}}
	s.WithAlongZ = slices.ContainsFunc(s.partners, (*partner).hasZ)
	s.options.Voxels = s.options.Voxels && len(a.Series) > 1
	forms, known := make(metadata.Numbers, a.Count), map[formKey]int{first.formKey(s.options): 0}
	look := func(plane int) error {
		if ctx := s.file.in.Context; ctx != nil && ctx.Err() != nil {
			return context.Cause(ctx)
		}
		r, err := s.open(plane, !s.options.Units.Any() && !s.options.Voxels)
		if err != nil {
			return fmt.Errorf("page %d: %w", s.Page(plane), err)
		}
		defer r.release()
		key := r.formKey(s.options)
		form, ok := known[key]
		if !ok && len(s.Forms) == s.options.MaxForms {
			return ErrForms
		}
		if !ok {
			if r, err = s.open(plane, false); err != nil {
				return fmt.Errorf("page %d: %w", s.Page(plane), err)
			}
			defer r.release()
			form, known[key] = len(s.Forms), len(s.Forms)
			s.Forms = append(s.Forms, Form{Plane: plane, Info: r.info, Reading: r.Reading()})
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
func (s *Stack) noteLast(first *Reader) error {
	if s.Count == 1 || s.Alike {
		return nil
	}
	last, err := s.open(s.Count-1, false)
	if err != nil {
		return fmt.Errorf("page %d: %w", s.Page(s.Count-1), err)
	}
	defer last.release()
	first.info.Notices = slices.Concat(first.info.Notices, last.info.Notices)
	return nil
}

// Page returns the number by which users know a plane.
func (a *Arrangement) Page(plane int) int { return a.First + plane + 1 }

// Plane returns the Reader of a plane, from 0, whose Info may lack metadata. Closing it leaves the file open. Errors are
// of type *InputError.
func (s *Stack) Plane(plane int) (*Reader, error) { return s.lend(plane, true) }

// Described is Plane with all metadata.
func (s *Stack) Described(plane int) (*Reader, error) { return s.lend(plane, false) }

func (s *Stack) lend(plane int, bare bool) (*Reader, error) {
	name := fmt.Sprintf("%spage %d", messagePrefix(s.name), s.Page(plane))
	r, err := s.open(plane, bare)
	if err = unlessFailed(s.file.in, err); err != nil {
		return nil, &InputError{name, err}
	}
	if form := s.Forms[s.FormOf(plane)].Info; r.info.form() != form.form() {
		r.release()
		return nil, &InputError{name, fmt.Errorf("it has %s instead of %s; did the file change?", r.info.form(), form.form())}
	}
	r.name, r.lender = name, s
	return r, nil
}

// takeBack adds up what the Reader of a plane has found.
func (s *Stack) takeBack(r *Reader) {
	s.decoded.Add(r.Decoded())
	for found := int64(r.Damage()); ; {
		if worst := s.damage.Load(); worst >= found || s.damage.CompareAndSwap(worst, found) {
			return
		}
	}
}

// Source returns the file whose pages Arrangement.Pages names, or nil.
func (s *Stack) Source() *io.SectionReader {
	if s.Pages == nil {
		return nil
	}
	return s.file.src
}
