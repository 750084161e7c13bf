package job

import (
	"context"
	"fmt"
	"io"
	"os"
	"path/filepath"

	"halorun/internal/platform"
	"halorun/internal/version"
	"halorun/job/migrations"
	"halorun/ranks/checkpoint/journal"
	"halorun/ranks/folder"
)

// journalName is the journal's name in a job's folder.
const journalName = "pictures.seg"

// imageJournal has the records of the images that the attempts of a batch have ended.
type imageJournal struct {
	id        journal.ID
	attempt   string
	defaults  string // as in folder.Earlier
	file      *os.File
	mirrored  *mirrored // nil unless the journal is in a store
	earlier   *folder.Earlier
	compacted bool // this attempt has rewritten the file
}

// openJournal sets b.journal, which must be closed even after an error. Without a job's folder, the journal is a
// temporary file.
func (b *batch) openJournal(ctx context.Context) (err error) {
	j := &imageJournal{id: b.id, attempt: NewID()}
	b.journal = j
	if b.record != nil && !b.features {
		j.defaults = migrations.DefaultsOf(b.record.job.Former)
	}
	if b.Many.Update {
		if err := b.placeOf(b.into).openUpdateJournal(ctx, b); err != nil || j.earlier.Len() > 0 {
			return err
		}
		return copyFormerJournal(ctx, b)
	}
	if b.record.isSaved() {
		err = b.record.holder.openJournal(ctx, j)
	}
	if err == nil && j.file == nil {
		j.file, err = newJournalFile()
	}
	if err != nil {
		return err
	}
	return journalFileError(j.read())
}

func (rec lockedFolder) openJournal(_ context.Context, j *imageJournal) (err error) {
	j.file, err = os.OpenFile(filepath.Join(rec.localFolder(), journalName), os.O_RDWR|os.O_CREATE, 0o600)
	if err != nil {
		rec.giveUp(err)
	}
	return nil
}

// newJournalFile returns a file that vanishes when it is closed.
func newJournalFile() (*os.File, error) {
	f, err := platform.TempFile(os.TempDir())
	return f, journalFileError(err)
}

// journalFileError returns nil for nil.
func journalFileError(err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("write the list of images to %s (TMPDIR): %w", os.TempDir(), err)
}

// read sets j.earlier.
func (j *imageJournal) read() (err error) {
	if j.earlier, err = folder.ReadEarlier(j.file, j.id, platform.Boot(), version.Exact()); err == nil {
		j.earlier.Defaults = j.defaults
	}
	return err
}

// begin appends the start of this attempt, and returns the log for its records.
func (j *imageJournal) begin() (*journal.Log, error) {
	log, err := journal.Open(j.file, j.id)
	if err != nil {
		return nil, err
	}
	j.mirrored.attach(log)
	return log, j.appendStart(log)
}

func (j *imageJournal) appendStart(log *journal.Log) error {
	return folder.Begin(log, j.attempt, platform.Boot(), version.Build())
}

// compact leaves only the latest record and rows of each image. If this process is killed meanwhile, the next job
// computes some images again.
func (j *imageJournal) compact() error {
	short, err := j.shortCopy()
	if err != nil {
		return nil // the long journal serves as well
	}
	defer short.Close()
	if err := j.file.Truncate(0); err != nil {
		return err
	}
	_, err = io.Copy(io.NewOffsetWriter(j.file, 0), short)
	return err
}

// shortCopy returns a temporary file with what compact leaves.
func (j *imageJournal) shortCopy() (*os.File, error) {
	earlier, err := folder.ReadEarlier(j.file, j.id, platform.Boot(), version.Exact())
	if err != nil {
		return nil, err
	}
	short, err := newJournalFile()
	if err != nil {
		return nil, err
	}
	log, err := journal.Open(short, j.id)
	if err == nil {
		err = earlier.AppendTo(log, journal.NewReader(j.file, j.id), func() error { return j.appendStart(log) })
	}
	if err != nil {
		short.Close()
		return nil, err
	}
	return short, nil
}

func (j *imageJournal) close() error {
	j.mirrored.close()
	if j.file == nil {
		return nil
	}
	return j.file.Close()
}
