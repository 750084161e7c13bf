package job

import (
	"cmp"
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"hash"
	"io"
	"log/slog"
	"path/filepath"
	"strings"

	"github.com/zeebo/xxh3"

	"halorun/internal/codec/zarr"
	"halorun/internal/pathmap"
	"halorun/internal/platform"
	"halorun/internal/raster"
	"halorun/internal/raster/links"
	"halorun/internal/storage"
	"halorun/internal/storage/anywhere"
	"halorun/job/listing"
	"halorun/launcher/jobs"
	"halorun/launcher/observe/messages"
)

// An engine may start a command again although its job has finished. So a job leaves a jobs.Receipt: first before it
// commits OUTPUT, and again afterwards if only then the files are known. The next job with Checkpoint.Resume has
// nothing to do if INPUT, options and files agree with the receipt. If INPUT and options agree but the rest cannot be
// checked, that job computes OUTPUT again, and accepts a folder that has the same content.

// errFinished ends a job that an earlier one has done.
var errFinished = errors.New("the job has already finished")

// receipt makes and checks the jobs.Receipt of a job. A nil receipt does nothing.
type receipt struct {
	naming *listing.Tables
	tables []string // of each image, instead of table

	store      anywhere.Store
	checkpoint *Checkpoint
	report     *Report
	log        *slog.Logger
	folder     *storage.Folder // nil unless an output has many files
	loose      string          // the Loose object in OUTPUT of a job on one image, or ""
	table      string          // the name of the table, or ""
	many       bool            // the job has many images
	fsync      bool            // outputs are on the disk when they are committed

	name    string
	output  string                 // absolute
	key     hash.Hash              // of INPUT and the options
	partial bool                   // key leaves out files of INPUT
	outputs *pathmap.Map[struct{}] // the names in OUTPUT, if that is a folder of many images
	saved   string                 // the latest jobs.Receipt.Result
}

// mayRerun reports whether an engine may start this very command again.
func (c *Checkpoint) mayRerun() bool { return c.Resume && c.ID == "" }

// newReceipt returns nil for a job that can simply be done again. j describes the job.
func (r *run) newReceipt(j *jobs.Job) *receipt {
	if r.FolderFormat() == "" && (!r.Checkpoint.Resume || r.code != nil || r.Read.Reader != nil) { // code may read anything
		return nil
	}
	output := strings.TrimRight(j.Output, "/")
	c := &receipt{
		store: r.Store, checkpoint: &r.Checkpoint, report: r.report, log: r.Log,
		folder: raster.FolderOf(r.FolderFormat()), table: r.Table, naming: r.Tables, many: r.Many != nil, fsync: r.Fsync,
		name: hashedName(j.Input + "\x00" + output), output: output, key: xxh3.New128(),
	}
	if r.OutputKind().IsLoose() && r.Many == nil {
		c.loose = filepath.Base(resultPath(r.Request))
	}
	table := r.Table
	if table != "" {
		table, _ = storage.Abs(table) // creating the table reports the error
	}
	fmt.Fprintf(c.key, "%x %q %t\n", j.Ledger, table, r.Overwrite)
	fmt.Fprint(c.key, r.Detections)
	if r.KeepTimes {
		fmt.Fprintln(c.key, "keep-times")
	}
	if r.code != nil {
		fmt.Fprintf(c.key, "%q %q %q\n", r.Python, r.Launch.Env, r.Launch.Dir)
	}
	return c
}

// addInput adds facts about an input to the key. set is nil unless the input has many files.
func (c *receipt) addInput(set *links.Set, facts ...any) {
	if c == nil {
		return
	}
	if set != nil {
		c.partial = c.partial || set.Partial
		facts = append(facts, set.Sum)
	}
	fmt.Fprintln(c.key, facts...)
}

func sumOf(h hash.Hash) string { return hex.EncodeToString(h.Sum(nil)) }

// places returns where the receipt may be. This job writes it to the first place.
func (c *receipt) places() (all []jobs.Place) {
	if c.checkpoint.Shared && c.checkpoint.mayRerun() { // other commands leave nothing there
		all = append(all, Place(c.checkpoint.Root, c.store))
	}
	if own := jobs.OwnReceipts(); own.Root != "" {
		all = append(all, own)
	}
	return all
}

// earlier returns the receipts that earlier jobs with this INPUT and OUTPUT have left for this one.
func (c *receipt) earlier(ctx context.Context) (all []*jobs.Receipt) {
	if c == nil || !c.checkpoint.Resume {
		return nil
	}
	for _, place := range c.places() {
		if old := place.Receipt(ctx, c.name); old != nil && (c.checkpoint.ID == "" || c.checkpoint.ID == old.Job) {
			all = append(all, old)
		}
	}
	return all
}

// checkReceipts returns errFinished if one of the earlier receipts agrees with c. Otherwise it returns the error
// about an OUTPUT that exists, unless that may be the result of this job.
func (r *run) checkReceipts(ctx context.Context, c *receipt, earlier []*jobs.Receipt) error {
	for _, old := range earlier {
		switch {
		case old.Key != sumOf(c.key): // another INPUT, or other options
		case old.Result == "": // the same job, but its files are unknown
			r.again = true
		case old.Result != c.result(ctx, ""): // OUTPUT or the table has changed since
		// The key omits files of INPUT, or a reboot may have lost data that was not yet on the
		// disk.
		case c.partial || old.Boot != "" && old.Boot != platform.Boot():
			r.again = true
		default:
			// The launcher may have been killed before it removed the job.
			if j, err := r.place().Load(ctx, old.Job); err == nil && strings.TrimRight(j.Output, "/") == c.output {
				_ = r.place().Remove(ctx, old.Job) // it may still be ending; otherwise it goes by age
			}
			r.report.Objects = old.Objects
			r.Log.Info(messages.OneLine(fmt.Sprintf("nothing to do: job %s has already finished %s, and INPUT, options and OUTPUT are unchanged", old.Job, r.Output)))
			return errFinished
		}
	}
	if r.again {
		return nil
	}
	return r.Existing
}

// beforeCommit says that OUTPUT is about to get its name. draft is the finished draft of OUTPUT, or "".
func (c *receipt) beforeCommit(ctx context.Context, draft string) {
	if c == nil {
		return
	}
	result := ""
	if _, err := c.store.Describe(ctx, draft); err == nil { // then its commit keeps sizes and times
		result = c.result(ctx, draft)
	}
	c.save(ctx, result)
}

// afterCommit records the finished files.
func (c *receipt) afterCommit(ctx context.Context) {
	// A folder has the files that its draft has shown. A single file may have been copied.
	if c != nil && (c.many || c.folder == nil || c.saved == "") {
		c.save(ctx, c.result(ctx, ""))
	}
}

func (c *receipt) save(ctx context.Context, result string) {
	c.saved = result
	places := c.places()
	if len(places) == 0 {
		return
	}
	r := jobs.Receipt{Job: c.report.Job, Key: sumOf(c.key), Result: result, Objects: c.report.Objects}
	if !c.fsync && !c.checkpoint.mayRerun() && (!c.store.IsRemote(c.output) || c.table != "") {
		r.Boot = platform.Boot()
	}
	ctx, cancel := context.WithTimeout(finalWriteContext(ctx, c.store, places[0].Root), storeTimeout)
	defer cancel()
	if err := places[0].SaveReceipt(ctx, c.name, r); err != nil {
		c.log.Debug("the end of the job is not recorded for --resume", "error", err)
	}
}

// result returns a checksum of the names, sizes and versions of the files of OUTPUT and the table,
// or "" after an error. If draft is not "", it stands for OUTPUT.
func (c *receipt) result(ctx context.Context, draft string) string {
	h := xxh3.New128()
	err := c.addOutput(ctx, h, draft)
	for _, table := range c.tables {
		err = cmp.Or(err, c.addFile(ctx, h, table))
	}
	if err == nil && c.table != "" && c.tables == nil {
		err = c.addFile(ctx, h, c.table)
	}
	if err != nil {
		return ""
	}
	return sumOf(h)
}

func (c *receipt) addOutput(ctx context.Context, to io.Writer, draft string) error {
	how := c.folder
	switch {
	case c.outputs != nil:
		return c.addFolder(ctx, to, c.output, c.isOutput)
	case c.tables != nil: // they are OUTPUT
		return nil
	case c.loose != "":
		return c.addFolder(ctx, to, c.output, func(name string) bool { return name != c.loose })
	case how == nil && draft != "":
		return c.addFile(ctx, to, draft)
	case how == nil:
		return c.addFile(ctx, to, c.output)
	}
	front, place := c.output, how.Place(c.output)
	if draft != "" {
		front, place = filepath.Join(draft, how.Roots[0]), filepath.Join(draft, how.Files)
	}
	if how.Files != "" {
		if err := c.addFile(ctx, to, front); err != nil {
			return err
		}
	}
	return c.addFolder(ctx, to, place, func(name string) bool { return draft == "" || !storage.LeftOut(name) })
}

func (c *receipt) addFile(ctx context.Context, to io.Writer, path string) error {
	info, err := c.store.Describe(ctx, path)
	addVersion(to, "", info)
	return err
}

// addFolder adds those files in and below a folder whose relative names count.
func (c *receipt) addFolder(ctx context.Context, to io.Writer, folder string, counts func(name string) bool) error {
	folder += "/"
	takes := func(name string, _ bool) bool { // loose pieces share their folder with any number of files
		return c.loose == "" || storage.LooseOwner(name) == c.loose
	}
	for info, err := range c.store.Find(ctx, folder, takes) {
		if err != nil {
			return err
		}
		if name := strings.TrimPrefix(info.Name, folder); counts(name) && !c.isAddedLabel(name) {
			addVersion(to, name, info)
		}
	}
	return nil
}

// isAddedLabel reports whether a file lies among the labels of an output. A later step of a
// pipeline may have added those.
func (c *receipt) isAddedLabel(name string) bool {
	for dir := filepath.Dir(name); dir != "." && dir != "/"; dir = filepath.Dir(dir) {
		if filepath.Base(dir) == zarr.LabelsFolder && (c.outputs == nil || c.isOutput(filepath.Dir(dir))) {
			return true
		}
	}
	return false
}

// addVersion writes what identifies the content of a file on all hosts.
func addVersion(to io.Writer, name string, info storage.Info) {
	if info.Tag != "" {
		info.ModTime = 0
	}
	fmt.Fprintf(to, "%q %d %d %q\n", name, info.Size, info.ModTime, info.Tag)
}
