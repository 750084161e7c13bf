package raster

import (
	"cmp"
	"fmt"
	"slices"
	"sync"

	"halorun/internal/codec/icc"
	"halorun/internal/machine"
	"halorun/internal/metadata"
	"halorun/internal/notice"
	"halorun/internal/platform"
	"halorun/internal/raster/codec"
	"halorun/internal/raster/source"
	"halorun/internal/raster/view"
	"halorun/internal/storage"
	"halorun/internal/table"
)

// Open reads the header of the image in f. Error messages call the image name.
// After success, Close closes f; after an error, the caller still has to.
// Errors are of type *InputError. For a Scale that is Auto, Open reads the whole image.
func Open(f storage.File, name string, o Options) (*Reader, error) {
	o.Parallel = o.Parallel && o.Partners() == nil && o.Grid+o.Reslice == ""
	if o.Grid+o.Reslice != "" { // a smaller copy would be another grid
		o.Copy, o.Units.Leading = source.Copy{Level: max(0, o.Level)}, 0
	}
	if o.Units.Leading > 0 {
		o = o.forPixel(f, name)
	}
	measured, ofScale, err := measureScale(f, name, o)
	if err != nil {
		return nil, err
	}
	o.Scale = cmp.Or(measured, o.Scale)

	r, err := open(f, name, o)
	if err != nil {
		return nil, err
	}

	in := &r.source.Describe().Info
	if o.Unscale && !anyUnscaled(in) {
		kind := notice.Idle
		if in.Type.IsFloat() || in.Place.InSpace() || in.Continuous { // such files have real values, unless they state a scale
			kind = notice.Detail
		}
		in.Notices.Add(kind.Of("option unscale has no effect: no band has a scale or an offset"))
	}
	if o.PixelSize.Z > 0 && !hasDepth(in) {
		in.Notices.Addf("the result has no planes along z, so the z step of option pixel-size is not used")
	}
	in.Measured, in.Notices = measured, append(in.Notices, ofScale...)
	return r, nil
}

// open recognises a file, parses it, and puts the views over it. Its level and scale are decided.
func open(f storage.File, name string, o Options) (_ *Reader, err error) {
	defer func() {
		if err = source.UnlessFailed(f, err); err != nil {
			err = &InputError{Name: name, Err: err}
		}
	}()

	known, err := Identify(f, o)
	if err == nil {
		known, err = known.checked(o)
	}
	if err != nil {
		return nil, err
	}
	o = known.WithFrames(o)
	o.unpacked = unpackedFor(f, o)
	if known.isList() {
		o.pool = newFilePool()
	}
	kept := o.unpacked.takeViews(known, o)
	var releaseCopies func()
	o.Reader, releaseCopies = o.Reader.Holding()
	r := &Reader{name: name, file: known, release: sync.OnceFunc(func() {
		o.unpacked.keepViews(kept)
		o.unpacked.Close()
		releaseCopies()
	})}
	if err := source.UnlessFailed(f, r.open(known, kept, o)); err != nil { // a parser may have forgiven a failed read
		r.discard()
		return nil, err
	}
	if (o.Page > 0 || o.ChoosesTimes()) && r.stack == nil {
		r.Locate = func() (*table.Plane, error) {
			from, err := kept.or(known, o)
			if err != nil || from.Arranged().Count < max(2, o.Page) { // a page of a damaged stack stays readable
				return nil, storage.Failure(f.Object)
			}
			plane := r.planes.Original(0)
			at := from.Arranged().LocationsIn(plane, plane+1)[0]
			return &table.Plane{Z: at.Z, T: at.T}, nil
		}
	}
	return r, nil
}

func (r *Reader) open(f File, kept *keptViews, o Options) (err error) {
	r.options = &o
	var from source.Planes
	if kept != nil {
		from, err = f.choose(kept.planes, o)
	} else {
		from, err = f.planes(o)
	}
	if err == nil && o.Stacking == OneSeries && o.Planes == MainPlanes && f.Folder && areSeparate(from.Arranged()) {
		o.Planes = "" // an array holds only the first image
		from, err = f.planes(o)
	}

	switch {
	case err != nil:
		return err
	case from == nil:
		return r.openPlane(f, o)
	}
	return r.openStack(f, from, o)
}

// areSeparate reports whether there are several images, of which the first is a single plane.
func areSeparate(a *Arrangement) bool {
	return len(a.Series) > 1 && len(a.Series[0].Places) == 1 && a.Groups == nil
}

// openPlane opens a page without looking at the others.
func (r *Reader) openPlane(f File, o Options) error {
	s, err := o.complete(f.Open(o))
	if err != nil {
		return err
	}
	if r.partners, err = f.openPartners(o); err != nil {
		s.Close()
		return err
	}
	r.planes = &Arrangement{Count: 1, Chosen: []int{max(0, o.Page-1)}}
	if s, err = r.partners.join(s, r.name, r.planes.Original(0), 1); err == nil {
		r.source = source.Checked(s, r.name)
	}
	return err
}

// Open returns the source of the page that the options choose, as it is stored.
func (f File) Open(o Options) (source.Source, error) {
	if err := o.check(f.Format); err != nil {
		return nil, err
	}
	o.File = f.Source()
	h, err := f.Reads.Parse(f.Content, o)
	if err != nil {
		return nil, err
	}
	return o.File.Open(h, o.Request)
}

// The views lie over a file in this order:
//
//	all planes   file.viewsOver     a series, channels as bands, other voxels, a projection
//	             file.planes        a range of pages, times
//	each plane   Options.complete   upright, sRGB, a level
//	             Stack.open         the job's grid, the partners

// viewsOver returns the planes through the views that arrange them. from is the result of
// withChannels.
func (f File) viewsOver(from source.Planes, o Options) (_ source.Planes, err error) {
	if o.Page > 0 && o.Planes == MainPlanes { // the user has counted the pages, which may include a label
		o.Planes = AllPlanes
	}
	if from == nil {
		from, err = f.series(o)
	}
	if err == nil && o.Reslice != "" {
		from, err = f.resliced(from, o)
	}
	if err == nil && o.Project != "" {
		from, err = f.projected(from, o)
	}
	return from, err
}

// complete puts the views over a plane that was just opened, and describes the result. After an error, the plane is closed.
func (o Options) complete(stored source.Source, failed error) (s source.Source, err error) {
	if failed != nil {
		return nil, failed
	}
	defer func() {
		if err != nil {
			stored.Close()
		}
	}()

	upright := view.Upright(stored)
	if err := o.checkPlane(stored.Describe(), upright); err != nil {
		return nil, err
	}
	explainAlpha(upright.Describe().Notices)
	upright.Describe().Notices.Add(o.noticesOfFile(stored)...)

	// These views change samples.
	s = upright
	if o.SRGB {
		if s, err = view.SRGB(s); err != nil {
			return nil, err
		}
	} else if o.ForScreens {
		s = view.ForScreens(s)
	}

	h := s.Describe()
	h.Altered = h.Altered || s != upright
	if !h.SRGB && len(h.Meta.ICC) <= metadata.MaxICC {
		h.Space = icc.SpaceOf(h.Meta)
	}
	o.takeMeta(h, stored.Describe().Orientation, o.Units)
	h.Recoloured = h.Recoloured || h.Altered || h.Projected > 1
	return view.Level(s, o.Copy, o.Policy.FindsObjects()), nil
}

// checkPlane returns an error if the upright view of a plane cannot be read. It raises its budget if that helps.
func (o Options) checkPlane(stored *source.Header, upright source.Source) error {
	if o.PixelSize.X > 0 && stored.IsMap() {
		return errCalibratedMap
	}
	if format := Named(stored.Format); format.Reads.NeedsProgram() {
		if _, err := codec.Find(); err != nil {
			return fmt.Errorf("%s: %w", format.Title, err)
		}
		if machine.HasAddressLimit() { // the program has an address space of its own, and reports if that is full
			_, available := platform.SharedMemory()
			o.Spare = max(o.Spare, available/2)
		}
	}
	need, budget := upright.Chunks().MustFit, upright.Describe().Budget
	if need.Least > budget.Memory {
		budget.Memory = max(budget.Memory, o.Spare)
	}
	return need.Check(*budget, stored.Width, stored.Height)
}

// noticesOfFile says what of a file is not read as it is stored.
func (o Options) noticesOfFile(stored source.Source) (notices notice.List) {
	h := stored.Describe()
	if o.Axes == "" && isFollowed(stored) {
		notices.Add(notice.Dropped.Of("other images dropped: only the first of several images or frames was read").
			Advise("split the file first"))
	}
	if h.Orientation > 1 && !Named(h.Format).Data { // the order of an array is not worth a notice
		notices.Add(notice.Turned.Of("orientation %d applied", h.Orientation))
	}
	return notices
}

// anyUnscaled reports whether Options.Unscale has changed any plane or partner.
func anyUnscaled(in *Info) bool {
	return in.Unscaled || in.Stack != nil && slices.ContainsFunc(in.Stack.Forms, func(f source.Form) bool { return f.Info.Unscaled })
}
