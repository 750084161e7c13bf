package job

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path"

	"halorun/internal/machine"
	"halorun/internal/raster"
	"halorun/internal/recipe"
	"halorun/internal/recipe/compute"
	"halorun/internal/storage"
	"halorun/internal/worker"
	"halorun/ranks"
)

// picture is INPUT with its header, and the job for it.
type picture struct {
	*recipe.Picture
	usual  *recipe.Picture // before divide
	job    ranks.Job
	files  inherited
	object storage.Object // INPUT, or its root file; closing files closes it
	alone  bool           // done by this process, without ranks
}

func (p *picture) close() { p.files.close() }

// divide sets ranks.Job.Section, and shares out the memory for that layout.
func (p *picture) divide(section, ranks int) {
	if section == p.job.Section {
		return
	}
	p.usual = cmp.Or(p.usual, p.Picture)
	p.job.Section, p.Picture = section, compute.InSections(p.usual, section)
	if job := p.job; job.FitMemory(p.Picture, ranks) == nil { // otherwise the shares for wider rows stay
		p.job = job
	}
}

// source returns the open INPUT, or its root file.
func (p *picture) source(ctx context.Context) storage.File {
	return storage.File{Context: ctx, Object: p.object}
}

// inspect opens INPUT, reads its header, and checks the Options against it.
func (r *run) inspect(ctx context.Context) (*picture, error) {
	asked, err := r.withFormat()
	p := &picture{job: ranks.Job{Recipe: asked, TileRows: r.TileRows, Threads: r.Threads, Fsync: r.Fsync, Memory: r.Memory, Scratch: r.Scratch}}
	if err != nil {
		return p, err
	}
	// Ranks decode their own parts of a JPEG if all can open it, and if there are not many more
	// ranks than processors.
	n := len(r.Launch.Placement)
	p.job.Read.Apart = r.here() && n > 1 && n <= 4*machine.CPUs() && r.Threads <= 4
	if err := r.openInput(ctx, p); err != nil {
		return p, cmp.Or(context.Cause(ctx), err)
	}
	p.job.Output.Name, p.job.Table.Name, p.job.Outlines = r.Output, r.Table, r.outlines()
	in := p.source(ctx)
	input := &p.job.Input
	if r.Read.Reader != nil && input.FD != 0 {
		return p, mistake("reader", "INPUT must be a file that each rank can open by its name, not a stream; save it to a file")
	}
	if input.FD == 0 && input.Links == nil {
		if input.Links, err = r.glance(ctx, input.Store, input.Path); err != nil {
			return p, cmp.Or(context.Cause(ctx), err)
		}
	}
	if input.Links != nil {
		if in, err = input.Links.Open(ctx, input.Store); err != nil {
			return p, r.inputError(err)
		}
		defer in.Close()
	}
	r.passSpool(p)
	if input.With, err = r.glanceAtPartners(ctx, asked); err != nil {
		return p, cmp.Or(context.Cause(ctx), err)
	}
	p.job.Read.With, p.job.Read.Polygons = input.With.Options(), new(raster.KeptPolygons)
	if err := r.checkFolder(ctx, r.outputFolder(r.FolderFormat(), p.job.Input.Links, nil)); err != nil {
		return p, err
	}
	limited := r.lacksAddresses()
	if limited {
		p.job.Memory = machine.AddressRoom()
	}
	p.Picture, err = p.job.Inspect(ctx, in)
	switch {
	case ctx.Err() != nil:
		return p, context.Cause(ctx)
	case isA[*raster.InputError](err):
		return p, r.withPageAdvice(err, asked.Format)
	case errors.Is(err, raster.ErrStack):
		return p, r.inputError(err)
	case err != nil:
		return p, &OptionError{Err: err}
	case p.Stack == nil && r.NeedsPlanes != nil:
		return p, r.NeedsPlanes
	}
	if limited {
		p.job.Memory = r.memoryWithinAddresses(p, n)
	}
	if err := p.job.FitMemory(p.Picture, n); err != nil {
		return p, &OptionError{Err: err}
	}
	if p.job.Input.Links, err = r.pin(ctx, p.job.Input.Links, p.PixelsRead(), p.Pixels()); err != nil {
		return p, cmp.Or(context.Cause(ctx), r.inputError(err))
	}
	if err := r.pinPartners(ctx, p); err != nil {
		return p, err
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
	p.Input.Notices.Add(p.Output.NameNotices(storage.Public(r.Output))...)
	r.report.describe(p.Picture)
	r.report.With, r.report.Mask = partnerReports(p.job.Read.With), maskReport(p.job.Read.With, p.Blocks())
	if p.Stack != nil {
		r.report.Ops = r.shownOps(p.Picture)
		p.job.Large, p.job.TableKey, p.job.TimesPlanes = r.Split, path.Base(storage.Public(r.Input)), r.PicturesLog != ""
	}
	r.tellNotices(p.Input.Notices.Lines())
	if r.Input != "-" && r.Read.Along == "" {
		r.tellNotices(sidecars{store: r.Store, read: r.Read}.notices(r.Input))
	}
	tellPartnerSidecars(r.Options, input.With, nil, map[string]bool{})
	if r.ChoseRanks {
		for _, notice := range p.GridNotices(n).Lines() {
			r.Log.Info(notice)
		}
	}
	// A folder cannot vanish with a killed process, so it needs ranks that remove it.
	small := p.Work() < smallWork && r.Store.FitsPrivate(r.Output, p.Output.Most())
	p.alone = r.Alone && small && !limited && r.code == nil && r.FolderFormat() == ""
	if p.alone {
		r.Launch.Placement, r.report.Size = r.Launch.Placement[:1], 1
		r.Board.Resize(1)
		p.job.Threads = machine.CPUs()
	} else {
		worker.StopReaders() // the ranks have their own
		p.job.Read.Polygons = nil
		p.divide(compute.WidthFor(p.Picture, n*r.Threads), n)
	}
	return p, nil
}

// tellNotices logs notices about the picture.
func (r *run) tellNotices(notices []string) {
	for _, n := range notices {
		r.Log.Info(fmt.Sprintf("%s: %s", r.Input, r.Words(n)))
	}
}

// withPageAdvice fits the error about an INPUT of several pages to the format of OUTPUT.
func (r *run) withPageAdvice(err error, format string) error {
	pages, ok := errors.AsType[*raster.PagesError](err)
	switch {
	case !ok:
		return err
	case (raster.Output{Format: format}).InChunks() && !raster.Named(format).Writes.Stacks:
		err = fmt.Errorf("%s, but %s holds one; choose it with option page=N, or write OME-Zarr or OME-TIFF", pages.Count(), raster.Named(format).Title)
	case raster.Named(format).Writes.Pages && pages.Format != "":
		err = fmt.Errorf("%s; keep all planes and channels with option keep-all, or choose one with option page=N", pages.Count())
	case !r.KeepsAll() && pages.Format == "" && r.Read.LastPage == 0:
		err = fmt.Errorf("%w; option keep-all reads channels as bands", pages)
	default:
		return err
	}
	return r.inputError(err)
}

// here reports whether all ranks run on this machine because no hosts were given.
func (o *Options) here() bool { return len(o.Launch.Hosts) == 1 && o.Launch.Hosts[0].Origin == "" }
