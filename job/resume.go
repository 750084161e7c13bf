package job

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"hash/crc32"
	"io/fs"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"halorun/internal/files"
	"halorun/internal/notice"
	"halorun/internal/platform"
	"halorun/internal/raster"
	"halorun/internal/readable"
	"halorun/internal/recipe"
	"halorun/internal/storage"
	"halorun/internal/storage/lease"
	"halorun/internal/version"
	"halorun/job/migrations"
	"halorun/kernels"
	"halorun/launcher/jobs"
	"halorun/launcher/observe/messages"
	"halorun/ranks"
	"halorun/ranks/checkpoint"
	"halorun/ranks/checkpoint/ledger"
)

// compression is the name of raster.CompressorRevision among the revisions of a job.
const compression = "compression"

// openRecord creates the job's record, or continues that of an earlier job. It returns nil if the
// job cannot be resumed because INPUT or OUTPUT is a stream, or if checkpoints are off.
func (r *run) openRecord(ctx context.Context, img *image) (*jobRecord, error) {
	stream := img.job.Input.Path == "" || files.IsStream(r.Output)
	if stream && r.Checkpoint.Resume {
		return nil, optionErrorf("resume", "INPUT and OUTPUT must be files, because a stream cannot be read or written again")
	}
	if stream || r.Checkpoint.Mode == checkpoint.Off {
		return nil, nil
	}

	// Describe the job as if it were new.
	rec := r.owner.newRecord()
	rec.runsCode, rec.eager = r.code != nil, img.Stack != nil
	var err error
	if rec.job, err = r.describe(ctx, img); err != nil {
		return nil, err
	}
	if set := img.job.Input.Links; set != nil {
		if err := rec.recordLinks(ctx, set); err != nil {
			return nil, err
		}
	}
	rec.inputTag = img.job.InputID.Tag
	rec.checkInput = func(ctx context.Context) error { return img.checkInput(ctx, r.Store) }

	// A receipt may show that it has already finished.
	r.receipt = r.newReceipt(rec.job)
	r.receipt.addInput(img.job.Input.Links, rec.job.Full)
	if err := rec.recordPartners(ctx, img.job.Input.With, r.receipt); err != nil {
		return nil, err
	}
	if rec.inputTag == "" { // otherwise the ledger's identity has it
		r.receipt.addInput(nil, rec.job.ModTime.UnixNano())
	}
	if err := r.checkReceipts(ctx, r.receipt, r.receipt.earlier(ctx)); err != nil {
		return nil, err
	}

	// Otherwise it may continue an earlier attempt. Only the pieces of an unfinished file depend on the compressor.
	if img.JoinsCompressedPieces() {
		rec.job.Revisions[compression] = raster.CompressorRevision
		identity := sha256.Sum256(fmt.Append(rec.job.Ledger, raster.CompressorRevision))
		rec.job.Ledger = identity[:]
	}
	if err := r.initRecord(ctx, rec); err != nil {
		return nil, err
	}
	img.setSectionWidth(rec.job.SectionWidth) // a job keeps the layout with which it began
	if !rec.job.Sections {
		img.job.Section = ranks.WholeRows
	}
	if set := img.job.Input.Links; set != nil && rec.job.Links.Began > 0 {
		set.Began = rec.job.Links.Began // of the first attempt
	}
	for i, partner := range rec.job.With {
		img.job.Input.With[i].Files.Began = partner.Links.Began
	}
	return rec, r.owner.lockRecord(ctx, rec)
}

// initRecord completes the record of a new job, or replaces it by that of the earlier job that this
// one resumes. It also starts to remove old jobs.
func (r *run) initRecord(ctx context.Context, rec *jobRecord) error {
	if r.owner.lead != nil {
		r.owner.head = r.owner.lead()
	}
	if r.Checkpoint.Resume {
		if err := rec.resumeEarlier(ctx); err != nil {
			return err
		}
		r.report.Job, rec.hadHosts = rec.job.ID, rec.found && len(rec.job.Hosts) > 0
	}
	rec.job.Flags, rec.job.Hosts, rec.job.Settings = r.Checkpoint.Flags, r.Checkpoint.Hosts, r.Settings()
	rec.job.Query, rec.mark = r.InputQuery, rec.job.Mark()
	r.owner.head.SetJob(rec.job.ID)
	r.takesOver = r.Checkpoint.Standby && rec.found
	if kernels.RunsCode(rec.job.Ops) || r.Read.Reader != nil {
		rec.job.Dir, _ = platform.Abs(".") // without one, the job resumes in any directory
		rec.environments = r.report.environments
		rec.environments.restore(rec.job.Environments)
	}
	if c := r.Checkpoint; c.Shared && !r.Store.IsRemote(c.Root) && !files.MountAt(c.Root).WritesThrough() {
		r.Log.Warn(r.Words(notice.Textf("the checkpoints in %s may never leave this machine, "+
			"since a mounted bucket uploads only closed files; set option checkpoint-dir to an s3:// or az:// address", c.Root)))
	}
	r.startPruning(ctx)
	return nil
}

// describe returns the description of a new job.
func (r *run) describe(ctx context.Context, img *image) (*jobs.Job, error) {
	input := img.job.InputID
	j := &jobs.Job{
		ID: r.report.Job, Begun: time.Now(), Version: version.Build(), Schema: jobs.Schema, Ops: img.Ops,
		Size: input.Size, ModTime: time.Unix(0, input.ModTime), Sample: input.Sample, Rows: img.Rows(),
		Revisions: img.Revisions(), Sent: r.sent.Sums(), Sections: img.Output.Section > 0, SectionWidth: img.job.Section,
	}
	j.Sample = append(slices.Clip(j.Sample), img.Input.Files...)
	j.Revisions["checkpoints"] = ledger.Version - 1 // jobs without this entry have version 1
	if r.Parent != nil {                            // its axes and levels decide the names of chunks
		j.Revisions["image of the labels"] = int(crc32.ChecksumIEEE(fmt.Append(nil, *r.Parent)) >> 1)
	}

	// The ledger is named after all that decides its tiles.
	facts := map[string]string{"size": fmt.Sprint(j.Size), "sample": hex.EncodeToString(j.Sample)}
	for what, revision := range j.Revisions {
		facts["revision of "+what] = strconv.Itoa(revision)
	}
	set := img.job.Input.Links
	if set != nil {
		facts["links"] = set.Sum
	}
	if sum := img.job.Input.With.Sum(); sum != "" {
		facts["with"] = sum
	}
	j.Sent.AddTo(facts)
	recipe := r.Recipe // as given: a format that the name decides is not in the key
	recipe.Ops = img.Ops
	identity := recipe.Key(facts)
	j.Ledger = identity[:]

	var err error
	if j.Input, err = r.recordedInput(); err != nil {
		return nil, err
	}
	if j.Output, err = storage.Abs(r.Output); err != nil {
		return nil, err
	}
	if set == nil && input.Tag == "" { // otherwise the store's ETag identifies the content
		j.Full, err = r.hasher().fullSum(img.source(ctx), j.Size)
	}
	if err != nil {
		return nil, r.inputError(err)
	}
	return j, nil
}

// resumeEarlier continues an earlier job if there is one and nothing has changed.
func (rec *jobRecord) resumeEarlier(ctx context.Context) error {
	old, err := rec.earlierJob(ctx)
	if err != nil || old == nil {
		return err
	}
	if old.Over && rec.Checkpoint.ID != "" {
		return optionErrorf("", "job %s: %w; finish that with '%s'", old.ID, lease.ErrOver, rec.removeCommand(old.ID))
	} else if old.Over {
		return rec.restart(ctx, old)
	}
	changed := func(format string, args ...any) error {
		return rec.inputError(rec.changedSince(old.ID, fmt.Sprintf(format, args...)))
	}
	if rec.input != nil && old.Links.Sum != rec.job.Links.Sum {
		return rec.inputError(rec.linksChanged(ctx, old.ID, old.Links, rec.input))
	}
	switch {
	case old.Size != rec.job.Size:
		return changed("it had %d bytes, now it has %d", old.Size, rec.job.Size)
	case !slices.Equal(old.Sample, rec.job.Sample), old.Full != "" && rec.job.Full != "" && old.Full != rec.job.Full:
		return changed("its content is different")
	case !old.ModTime.Equal(rec.job.ModTime) && rec.inputTag == "": // otherwise Sample has the Tag
		return changed("it was modified at %s", rec.job.ModTime.Format(time.DateTime))
	}
	if changes := changes(old.Settings, rec.Settings()); len(changes) > 0 {
		return &Changed{old.ID, changes}
	}
	if err := rec.checkPartners(ctx, old); err != nil {
		return err
	}
	if changed := recipe.Revisions(rec.job.Revisions).Changed(old.Revisions); slices.Equal(changed, []string{compression}) {
		rec.warnf("job %s starts from the beginning: this version of Halorun compresses the same pixels differently than version %s", old.ID, old.Version)
		return rec.restart(ctx, old)
	} else if len(changed) > 0 {
		rec.warnf("job %s starts from the beginning: this version of Halorun gives different results than version %s (%s)", old.ID, old.Version, strings.Join(changed, ", "))
		return rec.restart(ctx, old)
	}
	if rec.Checkpoint.Full && old.Full == "" && !storage.IsAddress(old.Input) {
		rec.warnf("job %s has no checksum of all of INPUT: only rows that are read again are checked", old.ID)
	}
	if kernels.RunsCode(old.Ops) {
		old.Ops = rec.job.Ops // with the new timeouts
	}
	rec.job, rec.found = old, true
	if rec.Many == nil {
		rec.pages = migrations.PagesFolder(old)
	}
	rec.phase.Store(upToDate)
	return nil
}

// upgrade applies all migrations to a record that was just read, unless it is that of other files.
func (rec *jobRecord) upgrade(ctx context.Context, old *jobs.Job) {
	if !haveSameFiles(rec.job, old) {
		return
	}
	migrations.Present{
		Job: rec.job, Settings: rec.Settings(), SettingsOf: rec.Checkpoint.Settings, Read: rec.Read, Store: rec.Store,
		Former: rec.former, Many: rec.Many != nil, Input: rec.input, Partners: rec.partners,
	}.Upgrade(ctx, old)
}

// changedSince returns the error about an input that differs from that of an earlier job.
func (rec *jobRecord) changedSince(id, how string) error {
	return fmt.Errorf("changed since job %s was started: %s; to start over, remove that job first: '%s'", id, how, rec.removeCommand(id))
}

// removeCommand returns the command with which users remove a job.
func (rec *jobRecord) removeCommand(id string) string {
	where := ""
	if root, err := jobs.Root(); err != nil || root != rec.Checkpoint.Root {
		where = "--checkpoint-dir " + readable.Shell(rec.Checkpoint.Root) + " "
	}
	return "halorun jobs " + where + "--remove " + id
}

func (rec *jobRecord) warnf(format string, args ...any) {
	rec.Log.Warn(messages.OneLine(fmt.Sprintf(format, args...)))
}

func haveSameFiles(a, b *jobs.Job) bool {
	return a.Input == b.Input && a.Output == b.Output && a.Index == b.Index
}

func haveSameOps(a, b *jobs.Job) bool {
	return haveSameFiles(a, b) && slices.Equal(normalised(a.Ops), normalised(b.Ops))
}

func isSameJob(own, old *jobs.Job) bool {
	return haveSameOps(own, old) && own.Sent.Since(old.Sent) == ""
}

// earlierJob returns the job to continue, or nil if there is none.
func (rec *jobRecord) earlierJob(ctx context.Context) (*jobs.Job, error) {
	sameFiles := func(j *jobs.Job) bool { return haveSameFiles(rec.job, j) }
	ops := normalised(rec.job.Ops)
	sameOps := func(j *jobs.Job) bool { return haveSameOps(rec.job, j) }
	same := func(j *jobs.Job) bool { return isSameJob(rec.job, j) }
	root := rec.Checkpoint.Root
	if id := rec.Checkpoint.ID; id != "" {
		old, err := rec.place().Load(ctx, id)
		switch {
		case errors.Is(err, fs.ErrNotExist):
			return nil, optionErrorf("", "no job %q in %s", id, root)
		case err != nil:
			return nil, &OptionError{Err: err}
		}
		rec.upgrade(ctx, old)
		if !sameOps(old) {
			return nil, optionErrorf("", "job %s was started with a different INPUT, OUTPUT or operations", old.ID)
		}
		if change := rec.job.Sent.Since(old.Sent); change != "" {
			return nil, optionErrorf("", "%s since job %s was started; undo that, or start again with its own command", change, old.ID)
		}
		return old, nil
	}
	all, err := rec.place().List(ctx)
	if isA[*jobs.StoreError](err) {
		return nil, rec.storeError(err)
	} else if err != nil {
		return nil, err
	}
	for _, old := range all {
		rec.upgrade(ctx, old)
	}
	// Prefer a job that was started with the same settings.
	i := slices.IndexFunc(all, func(j *jobs.Job) bool { return same(j) && len(changes(j.Settings, rec.Settings())) == 0 })
	if i < 0 {
		i = slices.IndexFunc(all, same)
	}
	if i >= 0 {
		return all[i], nil
	}
	i = slices.IndexFunc(all, func(j *jobs.Job) bool {
		return sameFiles(j) && slices.Equal(kernels.WithoutHashes(normalised(j.Ops)), kernels.WithoutHashes(ops))
	})
	if i >= 0 {
		change := cmp.Or(rec.job.Sent.Since(all[i].Sent), changedCode(all[i].Ops, ops)+" has changed")
		rec.warnf("%s since job %s was started; starting from the beginning", change, all[i].ID)
	} else if rec.Many == nil || !rec.Many.Update { // an update continues in any case
		rec.warnf("no checkpoint found for this job; starting from the beginning")
	}
	return nil, nil
}

// HeadKey returns the same jobs.Candidate.Key for all commands that would resume each other's job.
func HeadKey(ctx context.Context, o *Request) string {
	if j, err := o.place().Load(ctx, o.Checkpoint.ID); err == nil && jobs.IsKey(j.Head) {
		return j.Head
	}
	input, _ := storage.Abs(strings.TrimPrefix(o.Input, "@")) // the job reports these errors
	output, _ := storage.Abs(o.Output)
	return hashedName(fmt.Sprintf("%q %q %q %q", storage.Public(input), output, normalised(o.Ops), o.withDefaults().Settings()))
}

// changedCode returns the first Python file whose hash differs between two chains.
func changedCode(was, is []string) string {
	old, _ := kernels.Parse(was)
	now, _ := kernels.Parse(is)
	for _, code := range now.UserCode() {
		if slices.ContainsFunc(old.UserCode(), func(u kernels.UserCode) bool { return u.Path == code.Path && u.Sum != code.Sum }) {
			return code.Path
		}
	}
	return "the Python file"
}

// normalised returns operations as this version writes them, including parameters that an earlier
// version did not have. Omitted levels stay omitted. Timeouts are left out, since they change no result.
func normalised(ops []string) []string {
	chain, err := kernels.Parse(ops)
	if err != nil {
		return ops
	}
	return kernels.WithoutTimeouts(chain.Open())
}

// restart removes a job's stored results, so that it starts from the beginning.
func (rec *jobRecord) restart(ctx context.Context, old *jobs.Job) error {
	if rec.owner.head.HasSeized() && old.Head == rec.owner.head.Key {
		jobs.BreakLock(rec.place().Folder(old.ID))
	}
	id, err := rec.place().Restart(ctx, old.ID, rec.job.ID)
	rec.job.ID = id
	switch {
	case errors.Is(err, jobs.ErrUploadStays):
		return fmt.Errorf("job %s %w", old.ID, err)
	case err != nil:
		return optionErrorf("", "job %s: %w", old.ID, err)
	}
	return nil
}

// Change is a setting that differs from the one with which a job was started; "" is the default.
type Change struct{ Name, Was, Is string }

func changes(was, is map[string]string) (all []Change) {
	names := maps.Clone(is)
	maps.Copy(names, was)
	for _, name := range slices.Sorted(maps.Keys(names)) {
		if was[name] != is[name] {
			all = append(all, Change{name, was[name], is[name]})
		}
	}
	return all
}

// Changed says that a job cannot be resumed because its settings differ.
type Changed struct {
	Job      string
	Settings []Change
}

func (e *Changed) Error() string { return e.Words().String() }

// Words names each setting as an option.
func (e *Changed) Words() notice.Text {
	var texts []string
	for _, c := range e.Settings {
		was, is := cmp.Or(c.Was, "not given"), cmp.Or(c.Is, "not given")
		texts = append(texts, string(notice.Textf("option %s was %s, now %s", c.Name, was, is)))
	}
	return notice.Textf("job %s was started with other settings: %s; use the original settings, or start a new job",
		e.Job, notice.Text(strings.Join(texts, ", ")))
}

// ExitStatus returns StatusOptions.
func (e *Changed) ExitStatus() int { return StatusOptions }
