package folder

import (
	"bytes"
	"context"
	"encoding/hex"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"halorun/internal/notice"
	"halorun/internal/raster/links"
	"halorun/internal/storage"
	"halorun/ranks"
	"halorun/ranks/checkpoint"
	"halorun/ranks/checkpoint/ledger"
	"halorun/ranks/sink"
)

// Keeper keeps the unfinished outputs of large images for later attempts at a job.
type Keeper interface {
	// Sum returns a checksum of all of an input, or "" if a sample is enough. set is nil unless the input has
	// many files.
	Sum(input storage.File, size int64, set *links.Set) (string, error)
	// PartnerSum returns a checksum of all of a partner, or "" if a sample is enough.
	PartnerSum(ctx context.Context, p *links.Partner) (string, error)
	// Draft creates the output at path, or continues the one that an earlier attempt has begun with the
	// same key. It completes the options.
	Draft(ctx context.Context, path string, key [32]byte, o storage.Options) (storage.Target, error)
}

// ledgerPrefix begins the names of the segments of all large images.
const ledgerPrefix = "large-"

// openLarge completes the job for a large image, and returns its output. The ledger and the draft are
// named after all that decides the result, so a changed image finds neither.
func (d *Dispatcher) openLarge(ctx context.Context, l *largeJob) (out *pendingOutput, err error) {
	e, j := l.Entry, &l.Job
	sum, err := d.identifyLarge(ctx, l)
	if err != nil {
		return nil, e.inputError(err)
	}
	c := d.job.Checkpoint
	facts := map[string]string{
		"job":       fmt.Sprint(filepath.Base(c.Dir), c.ID),
		"picture":   fmt.Sprintf("%q %d %q", e.In, e.Page, e.Out),
		"content":   fmt.Sprint(j.InputID.Size, j.InputID.ModTime, e.withLinks(j.InputID.Sample), sum),
		"revisions": fmt.Sprint(l.Record.Revisions, ledger.Version),
	}
	if l.Compressor > 0 {
		facts["compression"] = fmt.Sprint(l.Compressor)
	}
	if e.With != nil {
		facts["with"] = e.partnersSum()
	}
	if j.Measured != nil {
		facts["scale"] = j.Measured.String()
	}
	if j.Results != nil {
		facts["results"] = fmt.Sprint(j.Results)
	}
	c.ID = j.Key(facts)
	c.Prefix = ledgerPrefix + hex.EncodeToString(c.ID[:8]) + "-"
	c.Name = c.Prefix + c.Name
	j.Checkpoint = c
	if d.job.OnlyTable() {
		return d.store.create(e, "")
	}
	path := storage.Join(d.job.Output, e.Out)
	o := storage.Options{Size: l.Bytes, Most: l.Most, Type: l.Type, Folder: d.job.FolderOf(e)}
	if d.Keeper == nil {
		out, err = d.store.prepare(e, o)
	} else if err = d.job.destination().prepare(&d.store, e, &o); err == nil {
		out, o.Draft = d.store.pendingOf(e, nil), d.job.ID
		out.Target, err = d.Keeper.Draft(ctx, path, c.ID, o)
	}
	if err != nil {
		return nil, &sink.Error{Name: e.Out, Err: d.job.outputFailure(err)}
	}
	j.Output.Path = out.Draft()
	return out, nil
}

// identifyLarge sets the job's InputID, and returns the result of Keeper.Sum.
func (d *Dispatcher) identifyLarge(ctx context.Context, l *largeJob) (sum string, err error) {
	f, err := l.Entry.Open(ctx)
	if err != nil {
		return "", err
	}
	defer f.Close()
	id, err := ranks.IdentifyInput(f)
	rewritten := l.Entry.Links == nil && !l.Record.hasTime(id.ModTime)
	if err == nil && (rewritten || !bytes.Equal(l.Entry.withLinks(id.Sample), l.Record.Sample)) { // since a thread has read the header
		err = errChanged
	}
	l.Job.InputID = id
	if err != nil || d.Keeper == nil {
		return "", err
	}
	sum, err = d.Keeper.Sum(f, id.Size, l.Entry.Links)
	if err != nil {
		return "", err
	}
	for _, p := range l.Entry.With {
		own, err := d.Keeper.PartnerSum(ctx, p)
		if err != nil {
			return "", p.Blame(err)
		}
		sum += " " + own
	}
	return sum, nil
}

// checkInput returns an error if the input or a partner has changed since openLarge.
func (l *largeJob) checkInput(ctx context.Context) error {
	if err := l.Entry.With.Check(ctx, l.Entry.Store); err != nil {
		return notice.IO.Wrap(err)
	}
	f, err := l.Entry.Open(ctx)
	if err != nil {
		return nil // the ranks have read all of it
	}
	defer f.Close()
	if err := l.Job.InputID.Check(f); err != nil || !l.Entry.checksLinks() {
		return err
	}
	return l.Entry.Links.Check(ctx, l.Entry.Store)
}

// removeLedger removes this host's segments whose names begin with prefix. Those that cannot be removed
// stay until old jobs are pruned.
func (j *Job) removeLedger(prefix string) {
	if j.Checkpoint.Mode == checkpoint.Off {
		return
	}
	names, _ := ledger.Segments(j.Checkpoint.Dir)
	for _, name := range names {
		if strings.HasPrefix(name, prefix) {
			_ = os.Remove(filepath.Join(j.Checkpoint.Dir, name))
		}
	}
	if prefix == ledgerPrefix {
		_ = os.Remove(j.Checkpoint.Dir) // fails where the folder has the job's description
	}
}
