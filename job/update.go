package job

import (
	"context"
	"encoding/hex"
	"errors"
	"io/fs"
	"log/slog"
	"os"

	"halorun/internal/platform"
	"halorun/internal/storage"
	"halorun/internal/storage/local"
	"halorun/internal/storage/mirror"
	"halorun/job/listing"
	"halorun/launcher/jobs"
	"halorun/launcher/observe/messages"
	"halorun/ranks/checkpoint/journal"
	"halorun/ranks/sink"
)

// updateJournalPath returns the path of the journal of all jobs with Many.Update that have the same INPUT,
// operations and settings. It is in OUTPUT, or beside a table, so that it is found by every user, from every
// host, and without a home folder.
func (b *batch) updateJournalPath() string { return journalPathOf(b.resultsFolder, b.id) }

func journalPathOf(folder string, id journal.ID) string {
	return storage.Join(folder, listing.UpdatesName+hex.EncodeToString(id[:8]))
}

// readUpdateJournal reads what earlier jobs with Many.Update have recorded, without changing
// anything.
func (b *batch) readUpdateJournal(ctx context.Context, j *imageJournal) error {
	file, err := b.placeOf(b.into).fetchUpdateJournal(ctx, journalPathOf(b.resultsFolder, j.id))
	if errors.Is(err, fs.ErrNotExist) {
		return nil // this would be the first job
	} else if err != nil {
		return &sink.Error{Name: b.updateJournalPath(), Err: err}
	}
	j.file = file
	return j.read()
}

func (b *batch) errUpdateRunning() error {
	return optionErrorf("update", "another job updates %s: %w; wait for it, or stop it with 'halorun jobs --stop JOB'", b.Output, jobs.ErrRuns)
}

func (s remoteOutput) fetchUpdateJournal(ctx context.Context, name string) (*os.File, error) {
	file, err := newJournalFile()
	if err == nil {
		if err = mirror.ReadJournal(ctx, s.store.Remote, name, file); err != nil {
			file.Close()
		}
	}
	return file, err
}

func (remoteOutput) openUpdateJournal(ctx context.Context, b *batch) error {
	how := storage.LockOptions{Initial: []byte("{}"), AtOnce: b.owner.head.HasSeized()}
	lease, err := b.owner.takeLease(ctx, b.updateJournalPath(), "the update of "+b.Output, how)
	if errors.Is(err, jobs.ErrRuns) {
		return b.errUpdateRunning()
	} else if err != nil {
		return &sink.Error{Name: b.Output, Err: err}
	}
	if err := b.mirrorJournal(ctx, b.journal, lease, b.journal.compact); err != nil {
		_ = lease.Release() // the next job then waits a few seconds
		return &sink.Error{Name: b.Output, Err: err}
	}
	b.journal.mirrored.release = lease.Release
	return journalFileError(b.journal.read())
}

func (diskOutput) fetchUpdateJournal(_ context.Context, name string) (*os.File, error) {
	return os.Open(name)
}

func (diskOutput) openUpdateJournal(ctx context.Context, b *batch) (err error) {
	if err := b.Store.MakeFolder(storage.Dir(b.updateJournalPath()), false); err != nil {
		return &sink.Error{Name: b.Output, Err: err}
	}
	j, name := b.journal, b.updateJournalPath()
	if b.owner.leaseOutput(ctx, name, "the update of "+b.Output) {
		if err := local.Seize(name); err != nil {
			return &sink.Error{Name: name, Err: err}
		}
	}
	if j.file, err = os.OpenFile(name, os.O_RDWR|os.O_CREATE, 0o666); err != nil {
		return &sink.Error{Name: name, Err: err}
	}
	if errors.Is(platform.Lock(j.file), platform.ErrLocked) {
		return b.errUpdateRunning()
	}
	if platform.LacksLocks(name) {
		warnNoLocks(b.Log, b.Output)
	}
	if err := j.read(); err != nil || b.Table == "" {
		return journalFileError(err)
	}
	return b.dropOldRows()
}

// dropOldRows compacts the journal if most of it is outdated. An image leaves its old rows there each time it changes.
func (b *batch) dropOldRows() error {
	j := b.journal
	st, err := j.file.Stat()
	if err != nil || st.Size() <= 2*j.earlier.Bytes()+4<<10 {
		return err
	}
	if err = j.compact(); err == nil {
		err = j.read()
	}
	if err != nil {
		return &sink.Error{Name: b.updateJournalPath(), Err: err}
	}
	j.compacted = true
	return nil
}

func warnNoLocks(log *slog.Logger, output string) {
	log.Warn(messages.OneLine(output + " has no file locks: nothing prevents another job from updating it at the same time"))
}
