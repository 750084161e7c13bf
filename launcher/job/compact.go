package job

import (
	"io"
	"os"

	"halorun/internal/machine"
	"halorun/internal/version"
	"halorun/ranks/checkpoint/journal"
	"halorun/ranks/folder"
	"halorun/ranks/sink"
)

// compactJournal leaves only the latest record and rows of each picture in the journal. If this process is
// killed meanwhile, the next job computes some pictures again.
func (f *manyRun) compactJournal() error {
	short, err := f.shortJournal()
	if err != nil {
		return nil // the long journal serves as well
	}
	defer short.Close()
	if err := f.journal.Truncate(0); err != nil {
		return err
	}
	_, err = io.Copy(io.NewOffsetWriter(f.journal, 0), short)
	return err
}

// shortJournal returns a temporary file with what compactJournal leaves.
func (f *manyRun) shortJournal() (*os.File, error) {
	boot := machine.Boot()
	earlier, err := folder.ReadEarlier(f.journal, f.id, boot, version.Exact())
	if err != nil {
		return nil, err
	}
	short, err := newJournalFile()
	if err != nil {
		return nil, err
	}
	log, err := journal.Open(short, f.id)
	if err == nil {
		err = earlier.AppendTo(log, journal.NewReader(f.journal, f.id), func() error { return folder.Begin(log, f.attempt, boot, version.Build()) })
	}
	if err != nil {
		short.Close()
		return nil, err
	}
	return short, nil
}

// dropOldRows compacts a local record of updates if most of it is outdated, and reports whether it did. A picture
// leaves its old rows there each time it changes.
func (f *manyRun) dropOldRows() (bool, error) {
	if f.table == nil || !f.Many.Update || f.mirrored != nil {
		return false, nil
	}
	st, err := f.journal.Stat()
	if err != nil || st.Size() <= 2*f.earlier.Bytes()+4<<10 {
		return false, err
	}
	if err = f.compactJournal(); err == nil {
		f.earlier, err = folder.ReadEarlier(f.journal, f.id, machine.Boot(), version.Exact())
	}
	if err != nil {
		return false, &sink.Error{Name: f.updates(), Err: err}
	}
	return true, nil
}
