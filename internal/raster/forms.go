package raster

import (
	"errors"
	"fmt"
	"slices"

	"halorun/internal/metadata"
	"halorun/internal/raster/chunkrows"
	"halorun/internal/raster/source"
	"halorun/kernels"
	"halorun/kernels/dtype"
)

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
	coding               source.Coding
}

func formKeyOf(r source.Source, o FormOptions) formKey {
	in := r.Describe()
	key := formKey{
		size: [2]int{in.Width, in.Height}, full: in.Full, channels: in.Channels, depth: in.Depth, sample: in.Type, nodata: in.Nodata,
		flags: [...]bool{in.Alpha, in.Tagged, in.Intensities, in.NotRGB, in.Narrowed, in.Classes},
		mask:  in.Mask, kind: in.Kind, space: in.Space.Key(), reading: source.ReadingOf(r), coarser: in.Coarser,
	}
	key.reading.Widest = 0 // it is only an estimate of costs
	key.world = in.World(o.Units)
	if o.Forms == ByCoding {
		key.coding = in.Coding
	}
	size := in.PixelSize()
	if o.Voxels && size != nil {
		key.pixel = *size
	}
	if in.AllNames != nil && !o.AnyNames && !in.NamesMayVary {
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
// first is plane 0. If the Arrangement says that the planes of a series are alike, only the first
// plane of each series is opened.
func (s *Stack) survey(first source.Source) error {
	a := s.planes.Arranged()
	s.StackInfo = &StackInfo{Arrangement: a, Forms: []source.Form{{Info: first.Describe().Info, Reading: source.ReadingOf(first)}}}
	s.WithAlongZ = slices.ContainsFunc(s.partners, (*partner).hasZ)
	s.options.Voxels = s.options.Voxels && len(a.Series) > 1
	keys, tops := []formKey{formKeyOf(first, s.options.FormOptions)}, s.firstOfVolumes()
	forms, known := make(metadata.Numbers, a.Count), map[formKey]int{keys[0]: 0}
	look := func(plane int) error {
		if err := s.file.Source().Cancelled(); err != nil {
			return err
		}
		r, err := s.open(plane, "", !s.options.Units.Any() && !s.options.Voxels)
		if err != nil {
			return fmt.Errorf("page %d: %w", s.Page(plane), err)
		}
		defer r.Close()
		key := formKeyOf(r, s.options.FormOptions)
		form, ok := known[key]
		if top, deep := tops[plane]; deep && takesStorage(&s.Forms[forms[top]], keys[forms[top]], key) {
			form, ok = forms[top], true
		}
		if !ok && len(s.Forms) == s.options.MaxForms {
			return ErrForms
		}
		if !ok {
			if r, err = s.open(plane, "", false); err != nil {
				return fmt.Errorf("page %d: %w", s.Page(plane), err)
			}
			defer r.Close()
			form, known[key] = len(s.Forms), len(s.Forms)
			keys = append(keys, key)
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

// firstOfVolumes returns the first plane of its volume for each later plane, if Options.Forms needs that.
func (s *Stack) firstOfVolumes() map[int]int {
	first := map[int]int{}
	for _, series := range s.Series {
		for i := 1; s.options.Forms == BySeries && i < len(series.Places); i++ {
			first[series.Plane(i)] = series.Plane(0)
		}
	}
	for i := 0; s.options.Forms == ByVolume && !s.Alike && i < len(s.Series); i++ {
		for _, planes := range s.Series[i].Volumes() {
			top := slices.Min(planes)
			for _, plane := range planes {
				first[plane] = top
			}
			delete(first, top)
		}
	}
	return first
}

// takesStorage reports whether a plane with the key other can join the form f with the key own,
// because they differ only in how they are stored. If so, it changes f.Reading to suit both.
func takesStorage(f *source.Form, own, other formKey) bool {
	how, also := &f.Reading, other.reading
	other.reading, also.Widest = own.reading, how.Widest
	if own != other {
		return false
	}
	if *how != also {
		how.Direct, how.Parts = how.Direct && also.Direct, how.Parts && also.Parts
		how.Packed, how.Areas = how.Packed || also.Packed, false
		how.Least, how.RemoteBytes = max(how.Least, also.Least), max(how.RemoteBytes, also.RemoteBytes)
		how.Chunks = chunkrows.Grid{Width: max(how.Chunks.Width, also.Chunks.Width), Height: max(how.Chunks.Height, also.Chunks.Height)}
	}
	if !how.Direct && *how != also {
		how.Chunks = chunkrows.Grid{}
	}
	return true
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
	first.CompareWith(last.Describe().Image)
	s.Forms[0].Info.Meta.Varying = first.Meta.Varying
	first.Notices = slices.Concat(first.Notices, last.Describe().Notices)
	return nil
}
