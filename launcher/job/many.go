package job

import (
	"cmp"
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"time"

	"halorun/internal/machine"
	"halorun/internal/storage"
	"halorun/internal/storage/local"
	"halorun/internal/version"
	"halorun/kernels"
	"halorun/launcher"
	"halorun/launcher/control"
	"halorun/launcher/direct"
	"halorun/launcher/jobs"
	"halorun/launcher/member"
	"halorun/launcher/observe"
	"halorun/launcher/roster"
	"halorun/ranks"
	"halorun/ranks/checkpoint/journal"
	"halorun/ranks/folder"
)

// manyRun is a running job with many pictures.
type manyRun struct {
	*run
	chain          kernels.Chain
	output         string          // OUTPUT, as an absolute path or an address, without a final slash
	into           string          // the folder for the outputs of pictures: output, or the work folder
	index          *indexing       // nil unless Many.Index
	one            oneFile         // nil if OUTPUT is a folder
	work           *local.Work     // of one
	over           bool            // with one: resuming the job would be useless, even if it fails
	stdin          io.Reader       // has the list, if its name is -
	names          *folder.Pattern // the pattern for names of outputs
	recipe         ranks.Recipe    // for the ranks
	id             journal.ID
	temp           string // folder for temporary files
	record         *jobRecord
	drafts         *drafts
	attempt        string
	journal        *os.File
	mirrored       *mirrored // nil unless the journal is in a store
	dispatcher     *folder.Dispatcher
	queued         int // pictures that this attempt has to do, so far
	earlier        folder.Earlier
	foreign        folder.Foreign
	inputs         inputFolders // of all pictures, unless the list streams
	streams        bool         // the list is still being read while ranks work
	outdated       int          // pictures that an earlier version finished with different results
	changed        []string     // the operations and formats that changed; see ranks.Revisions
	reviser        folder.Reviser
	catalog        *folder.Catalog
	outputs        *folder.Outputs // only the listing uses it
	startsEarly    bool            // ranks need not wait for the end of the list, which takes requests
	readsAddresses bool            // a list that does not stream has some
	endListing     func()          // stops the listing if it still goes on
	stacks         folderStacks
	table          *manyTable // nil without Options.Table
	*tally
}

// pictures does a job with many pictures.
func (r *run) pictures(ctx context.Context) (err error) {
	f, err := r.newMany()
	if err != nil {
		return err
	}
	if f.one != nil {
		if err := f.lock(ctx); err != nil {
			return err
		}
		defer f.unlock()
		defer f.index.closeOld()
		if err := f.one.prepare(ctx); err != nil {
			return err
		}
	}
	if f.Store.IsRemote(f.into) {
		probe := storage.Join(f.into, failedName)
		if err := f.Store.CheckWrite(ctx, probe, nil); err != nil {
			return r.outputError(storage.Errorf(err, "%s", strings.TrimPrefix(err.Error(), probe+": ")))
		}
	}
	if err := f.checkTable(ctx); err != nil {
		return err
	}
	if err := f.openManyRecord(ctx); err != nil {
		return err
	}
	defer func() {
		if isA[*PicturesFailed](err) { // finish has just confirmed the lease, which the record is about to release
			f.drafts.remove()
			f.drafts.list()
		}
		if f.over {
			f.record.end(nil)
		} else {
			r.report.Resumable = f.record.end(err)
		}
		keep := r.report.Resumable && !isA[*PicturesFailed](err) || f.record.leavesDrafts() || hasLostLease(ctx)
		f.stacks.close(keep)
		if !keep {
			f.drafts.remove()
		}
	}()
	r.Board.Describe(r.report.Job, observe.Picture{}, kernels.Record(r.report.Ops))
	defer f.close()
	if err := f.open(ctx); err != nil {
		return err
	}
	r.awaitStores(ctx)
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	needsRanks, err := f.list(ctx, cancel)
	defer f.endListing()
	if err != nil {
		return err
	}
	f.noteFolderName()
	if !f.Store.IsRemote(f.into) {
		if err := os.Mkdir(f.into, 0o777); err != nil && !errors.Is(err, fs.ErrExist) {
			return &ranks.OutputError{Name: r.Output, Err: err}
		}
	}
	if needsRanks {
		err = f.runRanks(ctx)
	}
	f.endListing()
	if isA[interrupted](err) && f.record != nil {
		f.dispatcher.Sync()
		if err := f.dispatcher.JournalError(); err != nil {
			f.record.warnUnsynced(err)
		}
	}
	if err = f.finish(ctx, err); err == nil {
		f.killAt("renamed")
		f.saveReceipt(ctx)
	}
	return err
}

// newMany checks the Options, without opening any picture.
func (r *run) newMany() (*manyRun, error) {
	f := &manyRun{run: r, stdin: r.Stdin, attempt: NewID(), catalog: &folder.Catalog{Store: r.Store, Admit: r.Admit, Only: r.Many.File, RemoteList: r.Store.IsRemote(r.Many.List)}}
	var err error
	if f.output, err = absFolder(r.Output); err != nil {
		return nil, err
	}
	if r.Many.Index {
		f.index, err = f.newIndexing()
		f.one = f.index
		return f, cmp.Or(err, f.useWorkFolder())
	}
	if len(r.Ops) > 0 {
		if f.chain, err = kernels.Parse(r.Ops); err != nil {
			return nil, &OptionError{Err: err}
		}
	}
	if f.recipe, err = r.withFormat(); err != nil {
		return nil, err
	}
	if f.table, err = f.newTable(); err != nil {
		return nil, err
	}
	f.recipe.Ops = f.chain.Open()
	if err := r.loadCode(f.recipe.Ops); err != nil {
		return nil, &OptionError{Err: err}
	}
	r.report.Ops = f.recipe.Shown()
	if r.Many.Stack {
		f.one, err = f.newStacking()
		r.report.Ops = f.recipe.Shown() // for the depth that stacks keep
		return f, cmp.Or(err, f.useWorkFolder())
	}
	if f.names, err = r.Many.pattern(f.recipe); err != nil {
		return nil, err
	}
	f.into, f.streams = f.output, r.Many.List == "-"
	return f, nil
}

// absFolder is storage.Abs, which gives a prefix one name, with or without its final slash.
func absFolder(name string) (string, error) {
	if storage.IsAddress(name) && !storage.IsWeb(name) && !strings.HasSuffix(name, "//") {
		name = strings.TrimSuffix(name, "/")
	}
	return storage.Abs(name)
}

// identify sets the job's ID, which depends on INPUT, OUTPUT, operations and settings. It returns INPUT
// with an absolute path.
func (f *manyRun) identify() (input string, err error) {
	input = f.Input
	if f.Many.List != "-" {
		abs, err := absFolder(cmp.Or(f.Many.List, f.Input))
		if err != nil {
			return "", err
		}
		input = abs
		if f.Many.List != "" {
			input = "@" + abs
		}
	}
	recipe, facts := f.Recipe, f.Settings()
	if f.index != nil {
		facts = f.index.settings()
	}
	recipe.Ops, facts["input"], facts["output"] = f.report.Ops, input, f.into
	if f.Store.IsRemote(f.output) { // a work folder depends on the machine
		facts["output"] = f.output
	}
	f.id = recipe.Key(facts)
	return input, nil
}

// openManyRecord creates the job's record, or continues that of an earlier job.
func (f *manyRun) openManyRecord(ctx context.Context) error {
	input, err := f.identify()
	if err != nil {
		return err
	}
	if f.Checkpoint.Mode == ranks.CheckpointOff {
		return nil
	}
	k := f.newRecord()
	k.job = &jobs.Job{
		ID: f.report.Job, Begun: time.Now(), Version: version.Build(), Ops: f.report.Ops, Input: input, Output: f.output, Ledger: f.id[:],
		Index: f.Many.Index,
	}
	if s, ok := f.one.(*stacking); ok && s.links != nil {
		if err := f.recordLinks(ctx, k, s.links); err != nil {
			return err
		}
	}
	if err := f.checkFinished(ctx, k.job); err != nil {
		return err
	}
	f.receipt = f.newManyReceipt(k.job)
	if err := f.initRecord(ctx, k); err != nil {
		return err
	}
	if f.index == nil {
		k.job.SetOpen(f.recipe.Ops)
	}
	copy(f.id[:], k.job.Ledger)
	if err := f.lockRecord(ctx, k); err != nil {
		return err
	}
	f.record = k
	return nil
}

// journalName is the journal's name in a job's folder.
const journalName = "pictures.seg"

// open opens the journal and the queue, and begins an attempt.
func (f *manyRun) open(ctx context.Context) (err error) {
	var remove []string
	if !f.Store.IsRemote(f.into) {
		f.temp = filepath.Join(f.into, folder.TempName(f.record.ownID(f.report.Job)))
		local.Discard(f.temp)
		f.temp = cmp.Or(f.ownTemporary("", func(id [4]byte) string {
			return filepath.Join(f.into, folder.TempName(hex.EncodeToString(id[:])))
		}), f.temp)
		remove = []string{f.temp}
	}
	if f.one != nil {
		remove = append(remove, f.into)
	}
	f.stacks.path = storage.Join(f.into, folder.TempName(hashedName(string(f.id[:]))[:8]))
	if f.Store.IsRemote(f.into) {
		f.stacks.address = f.stacks.path
		if f.stacks.path, err = f.scratchFolder(f.stacks.address); err != nil {
			return err
		}
	}
	f.drafts = f.newDrafts(f.record, remove)
	if err := f.openJournal(ctx); err != nil {
		return err
	}
	boot := machine.Boot()
	if f.earlier, err = folder.ReadEarlier(f.journal, f.id, boot, version.Exact()); err != nil {
		return journalFileError(err)
	}
	compacted, err := f.dropOldRows()
	if err != nil {
		return err
	}
	log, err := journal.Open(f.journal, f.id)
	if err == nil {
		f.mirrored.attach(log)
		err = folder.Begin(log, f.attempt, boot, version.Build())
		if err == nil {
			f.tally, err = f.newTally(ctx)
		}
	}
	if err == nil {
		f.dispatcher = folder.NewDispatcher(f.folderJob(), log)
		if f.record.isSaved() {
			f.dispatcher.Keeper = f.drafts
		}
		if compacted {
			f.dispatcher.Sync() // proves the outputs again, for jobs after the next boot
		}
		f.Board.CountPixelsWith(f.dispatcher.Pixels)
	}
	if err != nil && !isA[*ranks.OutputError](err) {
		err = journalFileError(err)
	}
	return err
}

// openJournal sets f.journal. Without a job's folder, that is a temporary file.
func (f *manyRun) openJournal(ctx context.Context) (err error) {
	switch {
	case f.Many.Update && f.Store.IsRemote(f.into):
		return f.openStoredUpdates(ctx)
	case f.Many.Update:
		f.journal, err = f.openUpdates()
		return err
	case f.record.isSaved() && f.record.lease != nil:
		if err := f.mirrorJournal(ctx, f.record.lease, nil); err != nil {
			return f.record.storeError(err)
		}
		return nil
	case f.record.isSaved():
		if f.journal, err = os.OpenFile(filepath.Join(f.Checkpoint.Root, f.report.Job, journalName), os.O_RDWR|os.O_CREATE, 0o600); err == nil {
			return nil
		}
		f.record.giveUp(err)
	}
	f.journal, err = newJournalFile()
	return err
}

func (f *manyRun) close() {
	if f.dispatcher != nil {
		closed := make(chan struct{})
		go func() {
			defer close(closed)
			f.dispatcher.Close()
		}()
		select {
		case <-closed:
		case <-time.After(patience): // a disk hangs
		}
	}
	if f.temp != "" {
		local.Discard(f.temp)
	}
	f.mirrored.close()
	if f.journal != nil {
		f.journal.Close()
	}
	if f.tally != nil {
		f.tally.close()
	}
}

// folderJob returns the job for the dispatcher and the ranks.
func (f *manyRun) folderJob() folder.Job {
	j := folder.Job{
		ID: f.report.Job, Store: f.Store, Output: f.into, Temp: f.temp, TileRows: f.TileRows, Recipe: f.recipe, Table: f.table != nil,
		Threads: f.Threads, Fsync: f.Fsync, Large: f.Many.Split, Memory: f.pictureMemory(), Limit: f.Memory, Scratch: f.Scratch,
		FailFast: f.Many.FailFast, Update: f.Many.Update, Patience: folder.DefaultPatience, Checkpoint: f.record.checkpoint(f.attempt),
		Restarts: f.Launch.MaxRestarts, RestartsInRow: f.Launch.RestartsInRow,
	}
	if f.Memory == 0 {
		j.Transit = folder.DefaultTransit * int64(f.Threads)
	} else if f.readsAddresses || f.Store.IsRemote(f.Input) || f.Store.IsRemote(f.into) {
		j.Transit = j.Memory / 4
		j.Memory -= j.Transit
	}
	if f.index != nil {
		j.Features, j.Update = true, true // the checksums of outputs choose the sample for the model
	}
	return j
}

func (f *manyRun) runRanks(ctx context.Context) error {
	job := f.folderJob()
	_, err := f.launch(ctx, member.Spec{Folder: &job}, func(c *launcher.Config) {
		c.Saving = f.saving(f.record, f.dispatcher.Save)
		if f.temp != "" {
			c.Remove = append([]string{f.temp}, c.Remove...)
		}
		if !f.record.isSaved() { // no later attempt would use the planes
			c.Remove = append(c.Remove, f.stacks.path)
		}
		c.Progress, c.Excused = f.progress, f.dispatcher.Excused
		c.Measure = func(lost []byte, _ [][]byte) (float64, bool) {
			done, _ := f.dispatcher.Pixels()
			return done, hasWorked(lost)
		}
		blame := make(chan roster.Blame, 64)
		c.Blame = blame
		f.dispatcher.Blame = func(b folder.Blame) {
			select {
			case blame <- roster.Blame(b):
			default: // so many are enough to set the host aside
			}
		}
		c.Serve = func(member uint32, link *control.Link) { f.dispatcher.Serve(member, direct.ToRank(link)) }
		if f.one == nil {
			c.Commit = func() error { return f.commit(ctx) }
		}
	})
	return err
}

// commit is the last moment at which the job can be stopped.
func (f *manyRun) commit(ctx context.Context) error {
	f.Board.Commit()
	if f.one != nil {
		f.receipt.beforeCommit(ctx, "")
	}
	f.killAt("rename")
	return cmp.Or(f.confirm(ctx), context.Cause(ctx))
}

// pictureMemory returns how much of a process's memory may be used for pictures.
func (o *Options) pictureMemory() int64 {
	if o.Memory == 0 {
		return folder.DefaultMemory
	}
	return o.Memory - ranks.ProgramBytes
}

// progress evaluates a rank's latest result.
func (f *manyRun) progress(rank int, member uint32, host string, result []byte) {
	f.Board.Progress(rank, member, host, result)
	f.record.progress(member, result)
	if f.follow(f.dispatcher) != nil {
		return // the error is reported at the end of the job
	}
	f.countPictures(f.begun())
	if err := f.dispatcher.JournalError(); err != nil && f.record != nil {
		f.record.warn(err)
	}
}

func (f *manyRun) countPictures(begun float64) {
	counts := f.counted()
	counts.Begun = begun
	f.Board.CountPictures(counts)
	if f.record != nil {
		done, ended := f.ended()
		f.record.count(0, int64(done), int64(f.count()), ended > 0)
	}
}

// finish reports how the pictures ended.
func (f *manyRun) finish(ctx context.Context, err error) error {
	if follow := f.follow(f.dispatcher); follow != nil && err == nil {
		err = follow
	}
	if err == nil && len(f.stacks.all) > 0 {
		err = cmp.Or(f.joinStacks(ctx), f.follow(f.dispatcher))
	}
	if cause := context.Cause(ctx); err != nil && cause != nil {
		err = cause
	}
	f.logPlanesTraceback()
	f.countPictures(0)
	f.logNotices()
	f.tellForeign()
	f.report.Pictures = f.sum()
	if f.one != nil {
		if err != nil {
			return err
		}
		return f.writeTable(ctx, f.one.complete)
	}
	if err := f.confirm(ctx); err != nil {
		return err
	}
	list, listErr := f.writeFailed(ctx, f.Store, err != nil)
	if err == nil {
		err = f.writeTable(ctx, func(context.Context) error { return listErr })
	}
	failed, all := len(f.failures), f.count()
	switch {
	case err != nil:
		return err
	case failed == 0:
		f.Log.Debug("done", "output", f.Output, "pictures", all)
		return nil
	case f.Many.Allowed.covers(failed, all):
		f.Log.Warn(fmt.Sprintf("%d of %d pictures failed, which is within the allowed number; see %s%s", failed, all, list, onlyOthers(f.Table)))
		return nil
	}
	return &PicturesFailed{Failed: failed, All: all, List: list, Table: f.Table, Final: f.final == failed}
}
