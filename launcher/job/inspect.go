package job

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path"

	"halorun/internal/machine"
	"halorun/internal/notice"
	"halorun/internal/raster"
	"halorun/internal/recipe"
	"halorun/internal/recipe/compute"
	"halorun/internal/storage"
	"halorun/internal/worker"
	"halorun/ranks"
)

// image is INPUT with its header, and the job for it.
type image struct {
	*recipe.Image
	undivided *recipe.Image // Image before setSectionWidth
	job       ranks.Job
	files     inheritedFiles
	object    storage.Object // INPUT, or its root file; closing files closes it
	inProcess bool           // done by this process, without ranks
}

func (img *image) close() { img.files.close() }

// setSectionWidth sets ranks.Job.Section, lays out the image in sections of that width, and fits
// the memory budgets of the ranks to the new layout.
func (img *image) setSectionWidth(section, ranks int) {
	if section == img.job.Section {
		return
	}
	img.undivided = cmp.Or(img.undivided, img.Image)
	img.job.Section, img.Image = section, compute.InSections(img.undivided, section)
	if job := img.job; job.FitMemory(img.Image, ranks) == nil { // otherwise the shares for wider rows stay
		img.job = job
	}
}

// source returns the open INPUT, or its root file.
func (img *image) source(ctx context.Context) storage.File {
	return storage.File{Context: ctx, Object: img.object}
}

// inspector has the steps that check the Options against the INPUT of a job on one image.
type inspector struct {
	*Options
	limited bool // 'ulimit -v' limits the memory; readHeader sets it
}

// inspect opens INPUT, reads its header, and checks the Options against it.
func (r *run) inspect(ctx context.Context) (*image, error) {
	asked, err := r.withFormat()
	p := &image{job: ranks.Job{Recipe: asked, TileRows: r.TileRows, Threads: r.Threads, Fsync: r.Fsync, Memory: r.Memory, Scratch: r.Scratch}}
	if err != nil {
		return p, err
	}
	s := &inspector{Options: r.Options}
	if err := s.findFiles(ctx, p); err != nil {
		return p, err
	}
	in, input := p.source(ctx), &p.job.Input
	if input.Links != nil {
		if in, err = input.Links.Open(ctx, input.Store); err != nil {
			return p, r.inputError(err)
		}
		defer in.Close()
	}
	s.passSpool(p)
	if input.With, err = s.describePartners(ctx, asked); err != nil {
		return p, cmp.Or(context.Cause(ctx), err)
	}
	p.job.Read.With, p.job.Read.Polygons = input.With.Options(), new(raster.KeptPolygons)
	if err := s.checkFolder(ctx, r.outputFolder(r.FolderFormat(), p.job.Input.Links, nil)); err != nil {
		return p, err
	}
	if err := s.readHeader(ctx, p, in); err != nil {
		return p, err
	}
	if err := s.pinFiles(ctx, p); err != nil {
		return p, err
	}
	if !r.allLocal() {
		for _, set := range input.Sets() {
			set.ShareFingerprints()
		}
	}
	p.job.Ops = p.Ops // now with the contents of files that other hosts lack
	if err := r.loadCode(ctx, p.job.Chain()); err != nil {
		return p, &OptionError{Err: err}
	}
	if r.code != nil {
		p.job.Caller = compute.Caller{Name: path.Base(storage.Public(r.Input)), Page: r.Read.Page}
	}
	p.job.Read.Scale = cmp.Or(p.Input.Measured, p.job.Read.Scale)
	p.job.Read.Chunks = p.Input.Chunks
	if p.job.InputID, err = ranks.IdentifyInput(in); err != nil {
		return p, cmp.Or(context.Cause(ctx), r.inputError(err))
	}
	if p.Stack != nil {
		p.job.Large, p.job.TableKey, p.job.TimesPlanes = r.Split, path.Base(storage.Public(r.Input)), r.ImagesLog != ""
	}
	s.reportInput(p, r.report)
	r.report.BytesBefore = input.StoredBytes(p.job.InputID.Size)
	// A folder cannot vanish with a killed process, so it needs ranks that remove it.
	small := p.Work()+p.codingWork() < smallWork && r.Store.FitsPrivate(r.Output, p.Output.Most())
	p.inProcess = r.InProcess && small && !s.limited && r.code == nil && r.FolderFormat() == ""
	if p.inProcess {
		r.Launch.Placement, r.report.Size = r.Launch.Placement[:1], 1
		r.Board.Resize(1)
		p.job.Threads = machine.CPUs()
	} else {
		worker.StopReaders() // the ranks have their own
		p.job.Read.Polygons = nil
		n := len(r.Launch.Placement)
		p.setSectionWidth(compute.WidthFor(p.Image, n*r.Threads), n)
	}
	return p, nil
}

// findFiles opens INPUT, and describes its files if it has several.
func (s *inspector) findFiles(ctx context.Context, img *image) (err error) {
	// Ranks decode their own parts of a JPEG if all can open it, and if there are not many more
	// ranks than processors.
	n := len(s.Launch.Placement)
	img.job.Read.SkipsRows = s.allLocal() && n > 1 && n <= 4*machine.CPUs() && s.Threads <= 4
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
	n, format := len(s.Launch.Placement), img.job.Format
	s.limited = s.lacksAddressSpace()
	if s.limited {
		img.job.Memory = machine.AddressBudget()
	}
	img.Image, err = img.job.Inspect(ctx, in)
	switch {
	case ctx.Err() != nil:
		return context.Cause(ctx)
	case isA[*raster.InputError](err):
		return s.withPageRemedy(err, format)
	case errors.Is(err, raster.ErrStack):
		return s.inputError(err)
	case err != nil:
		return &OptionError{Err: err}
	case img.Stack == nil && s.NeedsPlanes != nil:
		return s.NeedsPlanes
	}
	if s.limited {
		img.job.Memory = s.memoryWithinAddressSpace(img, n)
	}
	if err := img.job.FitMemory(img.Image, n); err != nil {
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

// reportInput describes the image in the report, and logs the notices about it.
func (s *inspector) reportInput(img *image, report *Report) {
	img.Input.Notices.Add(img.Output.NameNotices(storage.Public(s.Output))...)
	report.describe(img.Image)
	report.With, report.Mask = partnerReports(img.job.Read.With), maskReport(img.job.Read.With, img.Blocks())
	if img.Stack != nil {
		report.Ops = s.shownOps(img.Image)
	}
	s.logNotices(img.Input.Notices)
	if s.Input != "-" && s.Read.Along == "" {
		s.logNotices(notice.Plain(sidecars{store: s.Store, read: s.Read}.notices(s.Input)...))
	}
	logPartnerSidecars(s.Options, img.job.Input.With, nil, map[string]bool{})
	if s.ChoseRanks {
		for _, notice := range img.GridNotices(len(s.Launch.Placement)).Lines() {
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
	channels := ""
	if !s.KeepsAll() && pages.Format == "" && whole {
		channels = "; option keep-all reads channels as bands"
	}
	switch {
	case (raster.Output{Format: format}).InChunks() && !out.Writes.Stacks:
		err = fmt.Errorf("%s, but %s holds one%s; choose a page with option page=N, or write OME-Zarr or OME-TIFF", pages.Count(), out.Title, channels)
	case out.Writes.Pages && pages.Format != "":
		err = fmt.Errorf("%s; keep all planes and channels with option keep-all, or choose one with option page=N", pages.Count())
	case whole && !out.Writes.AnyBands && !s.OnlyTable() && !s.Stats:
		err = fmt.Errorf("%w and a folder as OUTPUT; option project=max combines them%s", pages, channels)
	case channels != "":
		err = fmt.Errorf("%w%s", pages, channels)
	default:
		return err
	}
	return s.inputError(err)
}

// allLocal reports whether all ranks run on this machine because no hosts were given.
func (o *Options) allLocal() bool { return len(o.Launch.Hosts) == 1 && o.Launch.Hosts[0].Origin == "" }
