package job

import (
	"cmp"
	"context"
	"errors"
	"path"

	"halorun/internal/machine"
	"halorun/internal/notice"
	"halorun/internal/raster"
	"halorun/internal/recipe"
	"halorun/internal/recipe/compute"
	"halorun/internal/storage"
	"halorun/job/listing"
	"halorun/ranks"
)

// image is the result of inspecting INPUT: its header, and the job for the ranks.
type image struct {
	*recipe.Image
	undivided *recipe.Image // Image before setSectionWidth
	job       ranks.Job
	files     inheritedFiles
	object    storage.Object // INPUT, or its root file; closing files closes it
	group     *listing.Group // nil unless the planes of INPUT are files
	ranks     int            // how many compute it
	limited   bool           // by 'ulimit -v'
	inProcess bool           // done by this process, without ranks
}

func (img *image) close() { img.files.close() }

// setSectionWidth sets ranks.Job.Section, lays out the image in sections of that width, and fits
// the memory budgets of the ranks to the new layout.
func (img *image) setSectionWidth(section int) {
	if section == img.job.Section {
		return
	}
	img.undivided = cmp.Or(img.undivided, img.Image)
	img.job.Section, img.Image = section, compute.InSections(img.undivided, section)
	if job := img.job; job.FitMemory(img.Image, img.ranks) == nil { // otherwise the shares for wider rows stay
		img.job = job
	}
}

// source returns the open INPUT, or its root file.
func (img *image) source(ctx context.Context) storage.File {
	return storage.File{Context: ctx, Object: img.object}
}

// inspector has the steps that check the Request against the INPUT of a job on one image.
type inspector struct {
	*Request
	notices noticeLog
}

// inspect opens INPUT, reads its header, and checks the Request against it. The caller must close the result, also
// after an error.
func (s *inspector) inspect(ctx context.Context) (*image, error) {
	asked, err := s.withFormat()
	img := &image{ranks: len(s.Launch.Placement)}
	img.job = ranks.Job{Recipe: asked, Parent: s.Parent, Resources: s.Resources, Options: s.Options}
	if err != nil {
		return img, err
	}

	if result := resultPath(s.Request); result != s.Output {
		img.job.PatchName = path.Base(result)
	}

	// INPUT and its partners may each have many files.
	if err := s.findFiles(ctx, img); err != nil {
		return img, err
	}
	in, input := img.source(ctx), &img.job.Input
	if input.Links != nil {
		if in, err = input.Links.Open(ctx, input.Store); err != nil {
			return img, s.inputError(err)
		}
		defer in.Close()
	}
	s.passSpool(img)
	if input.With, err = s.describePartners(ctx, asked, img.group); err != nil {
		return img, cmp.Or(context.Cause(ctx), err)
	}
	if err := s.checkFolder(ctx, s.outputFolder(input.Links)); err != nil {
		return img, err
	}

	if err := s.readHeader(ctx, img, in); err != nil {
		return img, err
	}
	if err := s.pinFiles(ctx, img); err != nil {
		return img, err
	}
	return img, s.completeJob(ctx, img, in)
}

// completeJob adds what ranks need to find the same input on any host.
func (s *inspector) completeJob(ctx context.Context, img *image, in storage.File) (err error) {
	job := &img.job
	if !s.AllLocal() {
		for _, set := range job.Input.Sets() {
			set.ShareFingerprints()
		}
	}
	job.Ops = img.Ops // with the contents of files that other hosts lack
	if img.Stack != nil {
		job.TableKey, job.TimesPlanes = s.inputName(), s.ImagesLog != ""
	}

	if job.InputID, err = ranks.IdentifyInput(in); err != nil {
		return cmp.Or(context.Cause(ctx), s.inputError(err))
	}
	return nil
}

// inputName returns the name of INPUT for tables and for user code.
func (s *inspector) inputName() string { return path.Base(storage.Public(s.Input)) }

// findFiles opens INPUT, and describes its files if it has several.
func (s *inspector) findFiles(ctx context.Context, img *image) (err error) {
	img.job.Read.Parallel = img.ranks*s.Threads > 1 || !s.AllLocal()
	if err := s.openInput(ctx, img); err != nil {
		return cmp.Or(context.Cause(ctx), err)
	}
	img.job.Output.Name, img.job.Table.Name, img.job.Outlines = s.Output, s.Table, s.needsOutlines()
	input := &img.job.Input
	if s.Read.Reader != nil && input.FD != 0 {
		return optionErrorf("reader", "INPUT must be a file that each rank can open by its name, not a stream; save it to a file")
	}
	if input.FD == 0 && input.Links == nil {
		if input.Links, err = s.describeFiles(ctx, input.Store, input.Path); err != nil {
			return cmp.Or(context.Cause(ctx), err)
		}
	}
	return nil
}

// readHeader describes the image and its result, and shares out the memory of the ranks.
func (s *inspector) readHeader(ctx context.Context, img *image, in storage.File) (err error) {
	img.job.Read.With, img.job.Caches.Polygons = img.job.Input.With.Options(), new(raster.KeptPolygons)
	if img.limited = s.lacksAddressSpace(); img.limited {
		img.job.Memory = machine.AddressBudget()
	}

	img.Image, img.job.Findings, err = img.job.Inspect(ctx, in)
	switch {
	case ctx.Err() != nil:
		return context.Cause(ctx)
	case isA[*raster.InputError](err):
		return s.withPageRemedy(err, img.job.Format)
	case errors.Is(err, raster.ErrStack):
		return s.inputError(err)
	case err != nil:
		return &OptionError{Err: err}
	case img.Stack == nil && s.NeedsPlanes != nil:
		return s.NeedsPlanes
	}

	img.Image = img.job.LeanIfTight(img.Image, img.ranks)
	if img.limited {
		img.job.Memory = s.memoryWithinAddressSpace(img, img.ranks)
	}
	if err := img.job.FitMemory(img.Image, img.ranks); err != nil {
		return &OptionError{Err: err}
	}
	return nil
}

// pinFiles notes the versions of the remote files of INPUT and of its partners.
func (s *inspector) pinFiles(ctx context.Context, img *image) (err error) {
	if img.job.Input.Links, err = s.pin(ctx, img.job.Input.Links, img.PixelsRead(), img.Pixels()); err != nil {
		return cmp.Or(context.Cause(ctx), s.inputError(err))
	}
	for _, partner := range img.job.Input.With {
		if partner.Files, err = s.pin(ctx, partner.Files, img.PixelsRead(), img.Pixels()); err != nil {
			return cmp.Or[error](context.Cause(ctx), &raster.InputError{Err: partner.Blame(err)})
		}
	}
	return nil
}

// logInput logs the notices about the image.
func (s *inspector) logInput(img *image) {
	img.Input.Notices.Add(img.Output.NameNotices(storage.Public(s.Output))...)
	s.notices.ofInput(img.Input.Notices)
	if s.Input != "-" && s.Read.Along == "" {
		s.notices.ofInput(notice.Plain(sidecars{store: s.Store, read: s.Read}.notices(s.Input)...))
	}
	logPartnerSidecars(s.Request, img.job.Input.With, nil, map[string]bool{})
	if s.ChoseRanks {
		for _, notice := range img.GridNotices(img.ranks).Lines() {
			s.Log.Info(notice)
		}
	}
}

// withPageRemedy fits the error about an INPUT of several pages to the format of OUTPUT.
func (s *inspector) withPageRemedy(err error, format string) error {
	pages, ok := errors.AsType[*raster.PagesError](err)
	if !ok {
		return err
	}
	out, whole := raster.Named(format), s.Read.LastPage == 0
	switch {
	case s.OutputKind().PageRemedy != "":
		err = notice.Errorf("%s; %s", pages.Count(), s.OutputKind().PageRemedy)
	case (raster.Output{Format: format}).InChunks() && !out.Writes.Stacks():
		err = notice.Errorf("%s, but %s holds one; choose a page with option page=N, or write OME-Zarr or OME-TIFF", pages.Count(), out.Title)
	case whole && out.HoldsPages() && !out.Writes.Stacks():
		err = notice.Errorf("%w, as an animation; option project=max combines them", pages)
	case whole && !out.Writes.AnyBands && !s.OnlyTable() && !s.Stats:
		holder := "folder"
		if s.Read.Along != "" || s.Input == "-" {
			holder = "TIFF"
		}
		err = notice.Errorf("%w and a %s as OUTPUT; option project=max combines them", pages, holder)
	default:
		return err
	}
	return s.inputError(err)
}

// AllLocal reports whether all ranks run on this machine because no hosts were given.
func (o *Request) AllLocal() bool { return len(o.Launch.Hosts) == 1 && o.Launch.Hosts[0].Origin == "" }
