package sink

import (
	"errors"

	"halorun/internal/raster"
	"halorun/internal/storage"
	"halorun/ranks/meter"
)

// File is the draft of OUTPUT or of a table: what ranks write, before the launcher commits it.
type File struct {
	Name    string // for messages
	Store   storage.Store
	Path    string
	Stream  bool // it takes bytes only in order, and only from the head
	Private bool // only this process writes, and the draft may vanish with it
}

// open opens the draft for writing, unless it is open.
func (m *member) open() (err error) {
	if m.file != nil {
		return nil
	}
	file, err := m.File.Store.Write(m.Life, m.File.Path)
	if err == nil {
		m.file = file
	}
	return m.File.failure(err)
}

// begin opens the draft on the head, and drops what a lost head may have written. It does nothing if the draft is open.
func (m *member) begin() error {
	if m.file != nil || !m.group.IsHead() {
		return nil
	}
	defer m.Meter.Time(meter.Write)()
	if err := m.open(); err != nil || m.File.Stream {
		return err
	}
	return m.File.failure(m.file.Reset(m.Life))
}

// end closes the draft, and syncs it first if the job requires that.
func (m *member) end() error {
	if m.file == nil {
		return nil
	}
	defer m.Meter.Time(meter.Write)()
	file := m.file
	m.file = nil
	return m.File.failure(errors.Join(m.durable(file), file.Close()))
}

func (m *member) durable(file storage.Writer) error {
	if !m.Fsync || m.File.Stream {
		return m.Ledger.OutputErr()
	}
	if err := m.Ledger.FinalOutputErr(); err != nil {
		return err
	}
	return file.Sync(m.Life)
}

// abandon closes the draft, whatever is lost by that.
func (m *member) abandon() {
	if m.file != nil {
		m.file.Close()
		m.file = nil
	}
}

// write runs a write to the draft, unless the probe makes it fail.
func (m *member) write(do func() error) error {
	defer m.Meter.Time(meter.Write)()
	if err := m.Probe.Fail("write"); err != nil {
		return m.File.failure(err)
	}
	return m.File.failure(do())
}

// offer lets other members recognise the head's draft in a file system. No file has the zero offer.
type offer struct {
	File *storage.Identity
	Mark storage.Mark // proves to other hosts that it is the same file
}

// markedPath returns the file by which members recognise the draft.
func (m *member) markedPath() string {
	if raster.FolderOf(m.Output.OutputKind().Name) != nil {
		return m.File.Path + "/" + storage.MarkFile
	}
	return m.File.Path
}

// offer describes the draft on the head. It first marks the file at an offset that will be overwritten, unless that
// is negative or all members are on one host.
func (m *member) offer(mark int64) (o offer, err error) {
	if mark >= 0 && m.group.Spread() {
		if o.Mark, err = m.mark(mark); err != nil {
			return o, m.File.failure(err)
		}
	}
	f, err := storage.Open(m.Life, m.File.Store, m.markedPath())
	if err != nil {
		return o, m.File.failure(err)
	}
	defer f.Close()
	id, err := storage.Identify(f, m.group.Key)
	o.File = &id
	return o, m.File.failure(err)
}

func (m *member) mark(at int64) (storage.Mark, error) {
	w, err := m.File.Store.Write(m.Life, m.markedPath()) // the writer of a folder would sync all files
	if err != nil {
		return storage.Mark{}, err
	}
	defer w.Close()
	return storage.NewMark(m.Life, w, at)
}

// join opens the draft if this member can write the offered file, and reports whether it can.
func (m *member) join(o offer) bool {
	if o.File == nil {
		return false
	}
	if err := m.open(); err != nil {
		m.CutOff.Note(err)
		return false
	}
	if !m.isOffered(o) {
		m.abandon()
		return false
	}
	return true
}

// isOffered reports whether the open draft is the offered file.
func (m *member) isOffered(o offer) bool {
	f, err := storage.Open(m.Life, m.File.Store, m.markedPath())
	if err != nil {
		return false
	}
	defer f.Close()
	id, err := storage.Identify(f, m.group.Key)
	if err != nil || !id.Same(*o.File) {
		m.CutOff.Note(err)
		return false
	}
	if written, err := m.file.Stat(m.Life); err != nil || written.Device != id.Device || written.Inode != id.Inode {
		return false
	}
	// A program that mirrors folders may have copied the mark to another host. A shared file system
	// has the same inode numbers on all hosts, a copy does not.
	return m.group.BesideHead(m.group.Rank()) || o.Mark.IsIn(f) && id.Inode == o.File.Inode
}
