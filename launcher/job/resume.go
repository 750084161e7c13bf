package job

import (
	"cmp"
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"hash/crc32"
	"io/fs"
	"maps"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"halorun/internal/readable"
	"halorun/internal/recipe"
	"halorun/internal/storage"
	"halorun/internal/storage/lease"
	"halorun/internal/version"
	"halorun/kernels"
	"halorun/launcher/jobs"
	"halorun/launcher/observe/messages"
	"halorun/ranks"
	"halorun/ranks/checkpoint"
	"halorun/ranks/checkpoint/ledger"
)

// openRecord creates the job's record, or continues that of an earlier job. It returns nil if the
// job cannot be resumed because INPUT or OUTPUT is a stream, or if checkpoints are off.
func (r *run) openRecord(ctx context.Context, p *image) (*jobRecord, error) {
	stream := p.job.Input.Path == "" || r.Output == "-"
	if st, err := os.Stat(r.Output); err == nil && !st.Mode().IsRegular() && !st.IsDir() {
		stream = true
	}
	if stream && r.Checkpoint.Resume {
		return nil, mistake("resume", "INPUT and OUTPUT must be files, because a stream cannot be read or written again")
	}
	if stream || r.Checkpoint.Mode == checkpoint.Off {
		return nil, nil
	}
	k := r.newRecord()
	var err error
	if k.job, err = r.describe(ctx, p); err != nil {
		return nil, err
	}
	if set := p.job.Input.Links; set != nil {
		if err := k.recordLinks(ctx, set); err != nil {
			return nil, err
		}
	}
	k.inputTag = p.job.InputID.Tag
	k.checkInput = func(ctx context.Context) error { return p.checkInput(ctx, r.Store) }
	r.receipt = r.newReceipt(k.job)
	r.receipt.addInput(p.job.Input.Links, k.job.Full)
	if err := k.recordPartners(ctx, p.job.Input.With, r.receipt); err != nil {
		return nil, err
	}
	if k.inputTag == "" { // otherwise the ledger's identity has it
		r.receipt.addInput(nil, k.job.ModTime.UnixNano())
	}
	if err := r.checkReceipts(ctx, r.receipt, r.receipt.earlier(ctx)); err != nil {
		return nil, err
	}
	if err := r.initRecord(ctx, k); err != nil {
		return nil, err
	}
	p.divide(k.job.SectionWidth, len(r.Launch.Placement)) // a job keeps the layout with which it began
	if !k.job.Sections {
		p.job.Section = ranks.WholeRows
	}
	if set := p.job.Input.Links; set != nil && k.job.Links.Began > 0 {
		set.Began = k.job.Links.Began // of the first attempt
	}
	for i, partner := range k.job.With {
		p.job.Input.With[i].Files.Began = partner.Links.Began
	}
	return k, r.owner.lockRecord(ctx, k)
}

// initRecord completes the record of a new job, or replaces it by that of the earlier job that this
// one resumes. It also starts to remove old jobs.
func (r *run) initRecord(ctx context.Context, k *jobRecord) error {
	if r.Checkpoint.Resume {
		if err := k.resumeEarlier(ctx); err != nil {
			return err
		}
		r.report.Job, k.hadHosts = k.job.ID, k.found && len(k.job.Hosts) > 0
	}
	k.job.Flags, k.job.Hosts, k.job.Settings = r.Checkpoint.Flags, r.Checkpoint.Hosts, r.Settings()
	k.job.Query = r.InputQuery
	if kernels.RunsCode(k.job.Ops) || r.Read.Reader != nil {
		k.job.Dir, _ = os.Getwd() // without one, the job resumes in any directory
		k.environments = r.report.environments
		k.environments.restore(k.job.Environments)
	}
	r.startPruning(ctx)
	return nil
}

// describe returns the description of a new job.
func (r *run) describe(ctx context.Context, p *image) (*jobs.Job, error) {
	input := p.job.InputID
	j := &jobs.Job{
		ID: r.report.Job, Begun: time.Now(), Version: version.Build(), Ops: p.Ops,
		Size: input.Size, ModTime: time.Unix(0, input.ModTime), Sample: input.Sample, Rows: p.Rows(),
		Revisions: p.Revisions(), Sent: r.Launch.Send.Sums(), Sections: p.Output.Section > 0, SectionWidth: p.job.Section,
	}
	j.Sample = append(slices.Clip(j.Sample), p.Input.Files...)
	j.Revisions["checkpoints"] = ledger.Version - 1 // jobs without this entry have version 1
	if r.Parent != nil {                            // its axes and levels decide the names of chunks
		j.Revisions["image of the labels"] = int(crc32.ChecksumIEEE(fmt.Append(nil, *r.Parent)) >> 1)
	}
	facts := map[string]string{"size": fmt.Sprint(j.Size), "sample": hex.EncodeToString(j.Sample)}
	for what, revision := range j.Revisions {
		facts["revision of "+what] = strconv.Itoa(revision)
	}
	set := p.job.Input.Links
	if set != nil {
		facts["links"] = set.Sum
	}
	if sum := p.job.Input.With.Sum(); sum != "" {
		facts["with"] = sum
	}
	j.Sent.AddTo(facts)
	recipe := r.Recipe // as given: a format that the name decides is not in the key
	recipe.Ops = p.Ops
	identity := recipe.Key(facts)
	j.Ledger = identity[:]
	var err error
	if j.Input, err = r.recordedInput(); err != nil {
		return nil, err
	}
	if j.Output, err = storage.Abs(r.Output); err != nil {
		return nil, err
	}
	if set == nil && input.Tag == "" { // otherwise the store has summed it
		j.Full, err = r.hasher().fullSum(p.source(ctx), j.Size)
	}
	if err != nil {
		return nil, r.inputError(err)
	}
	return j, nil
}

// resumeEarlier continues an earlier job if there is one and nothing has changed.
func (k *jobRecord) resumeEarlier(ctx context.Context) error {
	old, err := k.earlierJob(ctx)
	if err != nil || old == nil {
		return err
	}
	if old.Over && k.Checkpoint.ID != "" {
		return mistake("", "job %s: %w; finish that with '%s'", old.ID, lease.ErrOver, k.removeCommand(old.ID))
	} else if old.Over {
		return k.restart(ctx, old)
	}
	changed := func(format string, args ...any) error {
		return k.inputError(k.changedSince(old.ID, fmt.Sprintf(format, args...)))
	}
	if k.change != nil && old.Links.Sum != k.job.Links.Sum {
		if err := k.change(old); err != nil {
			return err
		}
		old.Links, old.Full = k.job.Links, k.job.Full
	}
	// The root of a stack of files is what one version has found out about them. Links covers the files themselves.
	if k.Read.Along != "" && old.Version != k.job.Version && old.Links.Began == 0 {
		old.Size, old.Sample = k.job.Size, k.job.Sample
	}
	switch {
	case old.Size != k.job.Size:
		return changed("it had %d bytes, now it has %d", old.Size, k.job.Size)
	case !slices.Equal(old.Sample, k.job.Sample), old.Full != "" && k.job.Full != "" && old.Full != k.job.Full:
		return changed("its content is different")
	case !old.ModTime.Equal(k.job.ModTime) && k.inputTag == "": // otherwise Sample has the Tag
		return changed("it was modified at %s", k.job.ModTime.Format(time.DateTime))
	}
	if changes := changes(k.settingsOf(old), k.Settings()); len(changes) > 0 {
		return &Changed{old.ID, changes}
	}
	if err := k.checkPartners(ctx, old); err != nil {
		return err
	}
	if changed := recipe.Revisions(k.job.Revisions).Changed(old.Revisions); len(changed) > 0 {
		k.warnf("job %s starts from the beginning: this version of Halorun gives different results than version %s (%s)", old.ID, old.Version, strings.Join(changed, ", "))
		return k.restart(ctx, old)
	}
	if k.Checkpoint.Full && old.Full == "" && !storage.IsAddress(old.Input) {
		k.warnf("job %s has no checksum of all of INPUT: only rows that are read again are checked", old.ID)
	}
	if kernels.RunsCode(old.Ops) {
		old.Ops = k.job.Ops // with the new timeouts
	}
	k.job, k.found, k.pages = old, true, k.pagesFolder(old)
	k.phase.Store(upToDate)
	return nil
}

// changedSince returns the error about an input that differs from that of an earlier job.
func (k *jobRecord) changedSince(id, how string) error {
	return fmt.Errorf("changed since job %s was started: %s; to start over, remove that job first: '%s'", id, how, k.removeCommand(id))
}

// removeCommand returns the command with which users remove a job.
func (k *jobRecord) removeCommand(id string) string {
	where := ""
	if root, err := jobs.Root(); err != nil || root != k.Checkpoint.Root {
		where = "--checkpoint-dir " + readable.Shell(k.Checkpoint.Root) + " "
	}
	return "halorun jobs " + where + "--remove " + id
}

// settingsOf returns the settings with which a job was started.
func (k *jobRecord) settingsOf(j *jobs.Job) map[string]string {
	if j.Settings == nil && k.Checkpoint.Settings != nil {
		return k.Checkpoint.Settings(j.Flags)
	}
	return j.Settings
}

func (k *jobRecord) warnf(format string, args ...any) {
	k.Log.Warn(messages.OneLine(fmt.Sprintf(format, args...)))
}

// earlierJob returns the job to continue, or nil if there is none.
func (k *jobRecord) earlierJob(ctx context.Context) (*jobs.Job, error) {
	sameFiles := func(j *jobs.Job) bool {
		return j.Input == k.job.Input && j.Output == k.job.Output && j.Index == k.job.Index
	}
	ops := normalised(k.job.Ops)
	sameOps := func(j *jobs.Job) bool { return sameFiles(j) && slices.Equal(normalised(j.Ops), ops) }
	same := func(j *jobs.Job) bool { return sameOps(j) && k.job.Sent.Since(j.Sent) == "" }
	root := k.Checkpoint.Root
	if id := k.Checkpoint.ID; id != "" {
		old, err := k.place().Load(ctx, id)
		switch {
		case errors.Is(err, fs.ErrNotExist):
			return nil, mistake("", "no job %q in %s", id, root)
		case err != nil:
			return nil, &OptionError{Err: err}
		}
		k.migrate(old)
		if !sameOps(old) {
			return nil, mistake("", "job %s was started with a different INPUT, OUTPUT or operations", old.ID)
		}
		if change := k.job.Sent.Since(old.Sent); change != "" {
			return nil, mistake("", "%s since job %s was started; undo that, or start again with its 'halorun run' command", change, old.ID)
		}
		return old, nil
	}
	all, err := k.place().List(ctx)
	if isA[*jobs.StoreError](err) {
		return nil, k.storeError(err)
	} else if err != nil {
		return nil, err
	}
	for _, old := range all {
		k.migrate(old)
	}
	// Prefer a job that was started with the same settings.
	i := slices.IndexFunc(all, func(j *jobs.Job) bool { return same(j) && len(changes(k.settingsOf(j), k.Settings())) == 0 })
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
		change := cmp.Or(k.job.Sent.Since(all[i].Sent), changedCode(all[i].Ops, ops)+" has changed")
		k.warnf("%s since job %s was started; starting from the beginning", change, all[i].ID)
	} else if k.Many == nil || !k.Many.Update { // an update continues in any case
		k.warnf("no checkpoint found for this job; starting from the beginning")
	}
	return nil, nil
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
func (k *jobRecord) restart(ctx context.Context, old *jobs.Job) error {
	id, err := k.place().Restart(ctx, old.ID, k.job.ID)
	k.job.ID = id
	switch {
	case errors.Is(err, jobs.ErrUploadStays):
		return fmt.Errorf("job %s %w", old.ID, err)
	case err != nil:
		return mistake("", "job %s: %w", old.ID, err)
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

func (e *Changed) Error() string { return e.Text("") }

// Text returns the error with a prefix before each setting's name.
func (e *Changed) Text(prefix string) string {
	var texts []string
	for _, c := range e.Settings {
		texts = append(texts, fmt.Sprintf("%s%s was %s, now %s", prefix, c.Name, cmp.Or(c.Was, "not given"), cmp.Or(c.Is, "not given")))
	}
	return fmt.Sprintf("job %s was started with other settings: %s; use the original settings, or start a new job", e.Job, strings.Join(texts, ", "))
}

// ExitStatus returns StatusOptions.
func (e *Changed) ExitStatus() int { return StatusOptions }
