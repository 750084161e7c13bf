package raster

import (
	"errors"
	"slices"

	"halorun/internal/metadata"
	"halorun/internal/notice"
	"halorun/internal/raster/cascade"
)

// OutputStack describes all planes of an Output.
type OutputStack struct {
	*Arrangement
	Forms []Output // each is Stacked, and has no Stack. The first is that of plane 0.
	Form  []int    // the index in Forms for each plane; nil if there is only one
	metadata.Changes
	Name  string // of OUTPUT, for notices; may be ""
	Strip metadata.Strip
	Given metadata.Calibration // by the user, which Strip leaves
	Turns bool                 // a chain along z computes some rows of many planes at a time
	// MirrorsZ says that the axis z of Series runs against that of the forms' Place.
	MirrorsZ bool

	// Only the process that completes OUTPUT has the rest.
	// Input is the stack of whose planes these are the results.
	Input *Stack
	// Meta returns the metadata that a plane would get as an image of its own.
	Meta func(plane int) (metadata.Metadata, error)
}

// Planes describes an Output that is written InChunks, with all its planes. Check must have accepted it.
func (o Output) Planes() *cascade.Planes {
	if o.Stack == nil {
		plane := cascade.One(o.Chunks())
		plane.Segments = o.Segments()
		return plane
	}
	planes, err := o.stackPlanes()
	if err != nil {
		panic(err)
	}
	return planes
}

// ErrStack matches the errors of Check that say why the format cannot hold the planes of INPUT together.
var ErrStack = errors.New("the format cannot hold the stack")

// stackError is an ErrStack with its own message.
type stackError struct{ error }

func (stackError) Is(target error) bool { return target == ErrStack }
func (e stackError) Unwrap() error      { return e.error }

func (o Output) checkStack() error {
	if !Named(o.Format).HoldsPages() && (o.Stack.Count > 1 || !o.Stack.AlongZ) {
		return stackError{notice.Errorf("%s cannot hold a stack; choose one plane with option page=N", Named(o.Format).Title)}
	}
	for _, form := range o.Stack.Forms {
		if err := form.checkPlane(); err != nil {
			return err
		}
	}
	if _, err := o.stackPlanes(); err != nil {
		return stackError{err}
	}
	return nil
}

// stackPlanes returns an error if the format cannot hold the stack.
func (o Output) stackPlanes() (*cascade.Planes, error) {
	if o.isLone() {
		return o.lonePlanes()
	}
	forms := make([]cascade.Pyramid, len(o.Stack.Forms))
	for i, form := range o.Stack.Forms {
		form.Axes = o.Axes
		forms[i] = form.Chunks()
	}
	form, volumes := o.Stack.Form, [][]int(nil)
	if o.BlockZ > 0 {
		forms, form, volumes = o.Stack.withVolumes(forms)
	}
	planes := cascade.NewPlanes(forms, form, o.Stack.Count, volumes)
	return planes, o.Writes().Stack(o, planes)
}

// withVolumes appends the pyramids of all series to those of the Forms, since they depend on the axis along z, too. It
// returns the arguments of cascade.NewPlanes.
func (s *OutputStack) withVolumes(forms []cascade.Pyramid) (_ []cascade.Pyramid, form []int, volumes [][]int) {
	type kind struct {
		form, depth int
		step        float64
		unit        string
	}
	known, form := make(map[kind]int), make([]int, s.Count)
	for _, series := range s.KeptSeries() {
		k := kind{s.FormOf(series.Plane(0)), series.Z.Size, series.Z.Step, series.Z.Unit}
		if known[k] == 0 {
			o := s.Forms[k.form]
			o.Z = series.Z
			known[k], forms = len(forms), append(forms, o.Chunks())
		}
		for i := range series.Places {
			form[series.Plane(i)] = known[k]
		}
		if series.Z.Size > 1 {
			volumes = append(volumes, series.Volumes()...)
		}
	}
	return forms, form, volumes
}

// FormOf returns the index in Forms for a plane.
func (s *OutputStack) FormOf(plane int) int {
	if s.Form == nil {
		return 0
	}
	return s.Form[plane]
}

// most returns an upper bound for the bytes of the output with all planes.
func (s *OutputStack) most() int64 {
	const directoryBytes = 16 << 10 // of a TIFF, with its levels
	sizes, sum := make([]float64, len(s.Forms)), 0.0
	for i, o := range s.Forms {
		if p := o.Chunks(); p.Padded {
			o.Width, o.Height = p.Across(0)*p.Chunk.Width, p.ChunkRows(0)*p.Chunk.Height
		}
		sizes[i] = 2*float64(o.Width)*float64(o.Height)*float64(o.PixelBytes()) + float64(o.Meta.Bytes()) + directoryBytes
	}
	for plane := range s.Count {
		sum += sizes[s.FormOf(plane)]
	}
	return int64(min(sum, 1<<62)) + 1<<20
}

// MetaOf calls Meta. If Meta is nil, it returns the metadata of the plane's form.
func (s *OutputStack) MetaOf(plane int) (metadata.Metadata, error) {
	if s.Meta == nil {
		return s.Forms[s.FormOf(plane)].Meta, nil
	}
	return s.Meta(plane)
}

// KeptSeries returns Series without what Strip drops.
func (s *OutputStack) KeptSeries() []metadata.Series {
	if !s.StripsText() {
		return s.Series
	}
	all := slices.Clone(s.Series)
	for i, one := range all {
		all[i].Name = ""
		if s.Strip == metadata.StripAll {
			all[i].Planes = metadata.Planes{Z: metadata.Axis{Size: one.Z.Size}, T: metadata.Axis{Size: one.T.Size}, Places: one.Places}
		}
		if s.Given.Z > 0 {
			all[i].Z = one.Z
		}
	}
	return all
}

// StripsText reports whether foreign text is dropped.
func (s *OutputStack) StripsText() bool { return s.Strip >= metadata.StripText }

// CheckArrays returns an error unless each series can be an array. same compares the samples of two Forms, and differ
// says what planes must have in common.
func (s *OutputStack) CheckArrays(same func(a, b int) bool, differ error) error {
	const remedy notice.Text = "write OME-TIFF, or choose one with option page"
	if s.Series == nil {
		return LackingPlanes(errors.New(s.NoAxes))
	}
	for _, series := range s.Series {
		first := series.Plane(0)
		for i := 1; s.Form != nil && i < len(series.Places); i++ {
			plane := series.Plane(i)
			switch a, b := &s.Forms[s.Form[plane]], &s.Forms[s.Form[first]]; {
			case !same(s.Form[plane], s.Form[first]):
				return notice.Errorf("page %d: %w; %s", s.Page(plane), differ, remedy)
			case a.Width != b.Width || a.Height != b.Height:
				return notice.Errorf("page %d has %d×%d pixels, and page %d has %d×%d: %w; %s",
					s.Page(plane), a.Width, a.Height, s.Page(first), b.Width, b.Height, differ, remedy)
			}
		}
	}
	return nil
}

// stackNotices says what becomes of the axes of a stack.
func (o Output) stackNotices() notice.List {
	s := o.Stack
	if o.Animates() {
		_, notices := o.Played()
		return notices
	}
	if o.IsVideo() && (s != nil || !o.Stacked) {
		_, notices := o.Writes().Video.Describe(o)
		return notices
	}
	if s == nil || o.isLone() || s.Pages != nil && o.Writes().Meta.Tags && !(o.Writes().Meta.Channels && s.StripsText()) {
		return nil // from TIFF to TIFF, the description has more than axes
	}
	if s.Series == nil {
		return notice.List{notice.Dropped.Of("the stack's axes dropped: TIFF holds only z, channels and time")}
	}
	if s.Series[0].Animation.Delays != nil {
		return notice.List{notice.Dropped.Of("the animation's loop and delays dropped: only GIF and WebP hold them; " +
			"TIFF and OME-Zarr keep the times of the frames")}
	}
	if first := s.Series[0]; first.Guessed && first.Z.Size > 1 && !o.Writes().Pages {
		return notice.List{notice.Of("the file names no axes, so its %d pages lie along z", first.Z.Size)}
	}
	return nil
}

// LackingPlanes adds a remedy to an error about missing planes.
func LackingPlanes(err error) error {
	return notice.Errorf("%w; choose one plane with option page=N, or write each to a folder with option page=all on the command line", err)
}
