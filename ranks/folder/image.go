package folder

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"halorun/internal/notice"
	"halorun/internal/raster"
	"halorun/internal/raster/links"
	"halorun/internal/recipe"
	"halorun/internal/recipe/compute"
	"halorun/internal/storage"
	"halorun/internal/storage/head"
	"halorun/internal/storage/local"
	"halorun/internal/worker"
	"halorun/kernels"
	"halorun/ranks"
	"halorun/ranks/sink"
)

// work is an image that a thread processes.
type work struct {
	*Entry
	ctx      context.Context // ends with the image
	cancel   context.CancelCauseFunc
	head     *head.Store   // the Dispatcher's files
	answers  chan []byte   // to its requests; see toHead
	later    []*work       // the rest of its batch
	among    int           // the number of images that were dealt out together
	call     *compute.Call // its latest one with batch-images, or nil
	took     time.Duration // the time so far that counts against Entry.Time
	began    time.Time
	file     storage.File
	reader   *raster.Reader
	request  recipe.Request // with its Findings
	image    *recipe.Image
	chain    string // the ChainSum for the record, or ""
	size     int64  // of the input when it was opened
	modTime  int64
	sample   []byte
	damage   raster.Damage // of the input, as far as it was read
	watcher  kernels.Watcher
	notices  notice.List                       // of the writer
	err      error                             // the reason why the image fails
	need     int64                             // estimated bytes of memory
	spare    bool                              // its codecs take the memory from Job.spare
	remote   bool                              // the input was copied into memory
	tried    bool                              // its address has been opened before
	fetched  *fetched                          // until it is opened
	partners map[*links.Partner]storage.Object // those that were fetched with it
	large    *largeJob                         // nil unless the image is large
	out      *pendingOutput
	table    *Rows // nil until all rows are sent

	trial    *Trial
	block    kernels.Shape // that its first code gets, if it needs a Trial
	borrowed bool          // the Trial is that of another image
	trialErr error         // of the user's code, which is not called again if the image is opened again
}

func (w *work) close() {
	if w.reader != nil {
		w.reader.Close()
		w.reader, w.file = nil, storage.File{}
	}
	if w.file.Object != nil {
		w.file.Close()
		w.file = storage.File{}
	}
}

// withTimeLimit calls do with a context that ends with the image, or when the image has taken more
// than Entry.Time.
func (w *work) withTimeLimit(do func(ctx context.Context, w *work) error) error {
	began := time.Now()
	defer func() { w.took += time.Since(began) }()
	return w.limit(w.ctx, w.took, func(ctx context.Context) error { return do(ctx, w) })
}

// limit calls do with a context that ends when the image has taken more than Entry.Time. It has
// taken the time took before.
func (e *Entry) limit(ctx context.Context, took time.Duration, do func(ctx context.Context) error) error {
	if e.Time == 0 {
		return do(ctx)
	}
	limited, cancel := context.WithTimeout(ctx, e.Time-took)
	defer cancel()
	err := do(limited)
	if err != nil && limited.Err() != nil && ctx.Err() == nil {
		err = fmt.Errorf("takes longer than %v to compute; use fewer operations or a smaller image", e.Time)
	}
	return err
}

// record returns the image's record, with the input as it was when it was opened.
func (w *work) record(state string) *Record {
	r := &Record{
		N: w.N, In: w.In, Page: w.Page, Polygon: w.Polygon, Out: w.Out, Size: w.size, ModTime: w.modTime, Tag: w.Tag, PageCount: w.PageCount,
		Sample: w.sample, With: w.partnersSum(), State: state, Table: w.table, Seconds: time.Since(w.began).Seconds(),
	}
	if w.image != nil {
		r.Width, r.Height = w.image.Input.Width, w.image.Input.Height
		if !w.image.OnlyTable() {
			r.OutWidth, r.OutHeight = w.image.Output.Width, w.image.Output.Height
		}
		r.Large = w.spare
		r.Notices = slices.Concat(w.image.Input.Notices, raster.DamageNotices(w.damage, w.With.Options()),
			notice.Plain(w.watcher.Findings().Notices()...), w.notices)
		r.Seams = w.watcher.Seams().Total()
		if s := w.image.Stack; s != nil {
			r.Planes = s.Result.Count
		}
		r.Trial, r.Borrowed, r.Blocks = w.trial, w.borrowed, w.image.Blocks()
		r.Revisions, r.Build, r.Chain = w.image.Revisions(), Build(), w.chain
		r.Defaults = OfConvert
		w.origin().note(w, r)
	}
	return r
}

// Pages returns the number of pages that the options give of an image.
func (e *Entry) Pages(ctx context.Context, o raster.Options) (int, error) {
	f, err := e.Open(ctx)
	if err != nil {
		return 0, err
	}
	defer f.Close()
	o.Reader = o.Reader.With(e.Images)
	pages, err := countPages(f, o)
	if failed := storage.Failure(f.Object); failed != nil { // the pages after it would be missing
		return 0, &StoreError{error: failed}
	}
	return pages, err
}

// ChosenPages returns the pages of raster.Choose.
func (e *Entry) ChosenPages(ctx context.Context, o raster.Options) (pages []int, _ error) {
	f, err := e.Open(ctx)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	o.Reader = o.Reader.With(e.Images)
	a, err := raster.Choose(f, o)
	if err = cmp.Or(storage.Failure(f.Object), err); err != nil {
		return nil, err
	}
	for plane := range a.Count {
		pages = append(pages, a.Page(plane))
	}
	return pages, nil
}

// SeriesNames returns the name of the series of each page; for DICOM, that is its description.
// If the options choose one page, the names begin there.
func (e *Entry) SeriesNames(ctx context.Context, o raster.Options) ([]string, error) {
	f, err := e.Open(ctx)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	if o.Reader != nil {
		o.Reader = new(*o.Reader.With(e.Images))
		o.Reader.Descriptions = true
	}
	a, err := raster.Arrange(f, o)
	if err != nil {
		return nil, err
	}

	names := make([]string, a.Count)
	for _, series := range a.Series {
		for plane := range series.Within(0, a.Count) {
			names[plane] = series.Name
		}
	}
	if e.Page == 0 && o.Page > 0 {
		return names[min(o.Page-1, a.Count):], nil
	}
	return names, nil
}

func countPages(f storage.File, o raster.Options) (int, error) {
	if !o.Rearranges() && !raster.HasChannelBands(f, o) {
		return raster.Pages(f, o.Level)
	}
	a, err := raster.Arrange(f, o)
	if err != nil {
		return 0, err
	}
	return a.Count, nil
}

// Format calls raster.FormatIn for the image.
func (e *Entry) Format(ctx context.Context, o raster.Options) string {
	f, err := e.Open(ctx)
	if err != nil {
		return ""
	}
	defer f.Close()
	return raster.FormatIn(f, o)
}

// inspect reads the header of the image, whose file is open, and decides whether the image is
// large.
func (m *Member) inspect(ctx context.Context, w *work) error {
	storage.Pin(w.file.Object)
	id, err := storage.Identify(w.file, sampleKey)
	if err != nil {
		return w.inputError(err)
	}
	w.size, w.modTime, w.sample = id.Size, id.ModTime, w.withLinks(id.Sample)
	if w.Links != nil {
		w.size, w.modTime = w.Size, w.ModTime
	}
	if w.Source().IsPart() && !storage.IsAddress(w.In) && (w.size != w.Size || w.modTime != w.ModTime) { // all parts must be of one version
		return w.inputError(storage.ErrChanged)
	}
	if w.reader, err = raster.Open(w.file, "", m.reading(w)); err != nil {
		return err
	}

	if w.request, err = m.job.request(w.Entry); err != nil {
		return err
	}
	p, found, err := compute.Prepare(ctx, w.request, w.reader)
	if err != nil {
		return err
	}
	w.request.Findings = found
	if p.Untried {
		return m.planWithTrial(ctx, w, p)
	}
	return m.plan(w, p)
}

// plan decides whether an image is large.
func (m *Member) plan(w *work, p *recipe.Image) (err error) {
	memory := compute.MemoryOfAll(p.InOrder()) // that a thread needs, without the decoder
	w.image, w.need = p, memory+w.reader.Memory()
	p.Input.Notices.Add(p.Output.NameNotices(w.Out)...)
	if p.Output.HasSound {
		ofEncoder, _ := p.Output.CheckEncoder(w.ctx, w.file) // writing reports the error
		p.Input.Notices.Add(ofEncoder...)
	}
	if w.Joins {
		p.Input.Notices.Addf("its output has the planes of all files of this OME-TIFF, so the other files get no outputs")
	}
	if slices.ContainsFunc(w.image.Forms(), func(p *recipe.Image) bool { return !p.Input.IsPlain() }) {
		w.chain = ChainSum(w.request.Ops)
	}
	if w.remote {
		w.need += w.size
	}

	// Sharing an image does not help a codec or a function that needs all of it in one place.
	codecs, whole := w.image.Least+w.image.Output.Beside(), m.job.callsWhole()
	spare := m.spareBytes
	if m.job.images > 0 && spare > 0 { // a large image leaves its batch, which must not depend on the ranks
		spare = SpareMemory()
	}
	w.spare = w.need > m.job.ImageMemory && w.need <= spare && (whole || codecs > m.job.ImageMemory/2)
	if m.job.Features {
		w.image.Input.Notices = recipe.FeatureNotices(w.image.Input.Notices)
		if m.job.Memory > 0 && memory > m.job.ImageMemory {
			err = notice.NoMemory.Errorf("", "reducing it needs %d MiB; raise option memory", (memory+ranks.ProgramBytes)>>20+1)
		}
	} else if w.need > m.job.ImageMemory && !w.spare {
		w.large, err = m.newLargeJob(w)
	} else if m.lacksEncoder(w) { // it sends its frames to the head
		w.large, err = m.newLargeJob(w)
	} else if (!whole || w.image.Stack != nil) && (m.isLarge(w) || m.gainsBySharing(w)) {
		w.large, _ = m.newLargeJob(w) // if sharing it takes too much memory, this thread computes it
	}
	return cmp.Or(m.checkWindow(w), err)
}

// isLarge reports whether an image has work for all ranks. For a video, its segments count.
func (m *Member) isLarge(w *work) bool {
	if bounds := w.image.Output.Segments(); bounds != nil && m.job.Split == DefaultLarge {
		segments := len(bounds) - 1
		return segments >= 3*m.epochs.get().Ranks*m.job.threads() || (w.Among > 0 && segments > w.Among)
	}
	return w.pixels()*int64(max(1, w.image.Input.Projected)) > m.job.Split
}

// lacksEncoder reports whether the output is a video, and this host would not encode it as the head does.
func (m *Member) lacksEncoder(w *work) bool {
	if !w.image.Output.IsVideo() {
		return false
	}
	own, err := worker.FindEncoder(w.ctx, w.image.Output.Python)
	return err != nil || own.Sum != m.job.Encoder
}

// sampleKey selects the blocks of a file for its Sample.
var sampleKey = []byte("halorun")

// Sample returns the checksum for Record.Sample of an open file.
func Sample(f storage.File) ([]byte, error) {
	id, err := storage.Identify(f, sampleKey)
	return id.Sample, err
}

// sampleOf returns the Sample of the file at path.
func sampleOf(ctx context.Context, path string) ([]byte, error) {
	f, err := local.Open(ctx, path)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	return Sample(f)
}

// request returns what to do with an image, as in a job of its own.
func (j *Job) request(e *Entry) (recipe.Request, error) {
	q := recipe.Request{Recipe: j.recipe(e), Resources: j.Resources, Output: e.Out, Table: j.Table, Outlines: j.Outlines, Paged: e.Page > 0}
	q.PageFiles = e.PageFiles
	q.Memory = 0 // the limit is ImageMemory, which plan heeds
	if q.Format == "" {
		_, err := raster.FormatOf(e.Out)
		return q, err
	}
	return q, q.CheckFor(q.Format) // the name may have chosen the format
}

// reserve waits for the memory that an image needs.
func (m *Member) reserve(ctx context.Context, w *work) (release func(), err error) {
	memory, need := m.memory, min(w.need, m.job.ImageMemory)
	if w.spare {
		memory, need = m.spare, min(w.need, m.spareBytes)
	}
	if err := memory.Acquire(ctx, need); err != nil {
		return nil, context.Cause(ctx)
	}
	return func() { memory.Release(need) }, nil
}

type step func(context.Context, *work) error

// guard runs a step with the memory that the image needs.
func (m *Member) guard(ctx context.Context, w *work, do step) (err error) {
	defer func() {
		// An image that crashes a codec or kernel must not end the other images.
		if e := recover(); e != nil {
			err = fmt.Errorf("internal error: %v", e)
		}
		if err = w.readFailure(err); err != nil && w.out != nil {
			w.out.abort()
			w.out = nil
		}
	}()
	release, err := m.reserve(ctx, w)
	if err != nil {
		return err
	}
	defer release()
	w.image = w.image.InOrder()
	return do(ctx, w)
}

// compute writes the image's output under a temporary name.
func (m *Member) compute(ctx context.Context, w *work) (err error) {
	m.atImage(w.Entry)
	if w.out, err = m.store.create(w.Entry, w.image.Output.MediaType()); err != nil {
		return &sink.Error{Name: w.Out, Err: m.job.outputFailure(err)}
	}
	to := m.job.writer(m.store.ctx, w.out.file, w.image.OutputFrom(w.reader))
	defer to.Abort()
	began := time.Now()
	var writing time.Duration
	written := func(do func() error) error {
		defer func(began time.Time) { writing += time.Since(began) }(time.Now())
		err := m.fault("write")
		if err == nil {
			err = do()
		}
		if err != nil {
			return &sink.Error{Name: w.Out, Err: m.job.outputFailure(err)}
		}
		return nil
	}
	before := w.reader.Spent()
	err = written(to.Begin)
	if err == nil {
		err = m.computeWhole(ctx, w, func(y int, rows [][]byte) error {
			m.meter.tiles.Add(1)
			m.at("compute")
			return written(func() error { return to.WriteRows(y, rows) })
		})
	}
	w.damage = w.reader.Damage()
	if err == nil {
		err = written(to.Finish)
		w.notices = raster.Notices(to)
	}
	reading := w.reader.Spent() - before
	m.meter.decoded.Add(w.reader.Decoded())
	m.meter.read.Add(int64(reading))
	m.meter.write.Add(int64(writing))
	m.meter.compute.Add(int64(time.Since(began) - reading - writing))
	return err
}
