package sink

import (
	"cmp"
	"errors"

	"golang.org/x/sys/unix"

	"halorun/internal/files"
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

// spoil takes the result of a step that cannot be repeated, and returns it. The end of an epoch may
// hide its error, so all later calls of Open fail, too.
func (m *member) spoil(err error) error {
	m.spoiled = cmp.Or(m.spoiled, err)
	return err
}

// open opens the draft for writing, unless it is open.
func (m *member) open() (err error) {
	if m.file != nil {
		return nil
	}
	file, err := m.File.Store.Write(m.Life, m.File.Path)
	if err != nil {
		return m.File.failure(err)
	}
	m.file = file
	m.sharable = !m.File.Private && !m.File.Stream && file.Share() // other hosts may join at any time
	return nil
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
	return m.spoil(m.File.failure(m.file.Reset(m.Life)))
}

// end closes the draft, and syncs it first if the job requires that.
func (m *member) end() error {
	if m.file == nil {
		return nil
	}
	defer m.Meter.Time(meter.Write)()
	file := m.file
	m.file = nil
	return m.spoil(m.File.failure(errors.Join(m.durable(file), file.Close())))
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
	File   *storage.Info
	Shared bool // other hosts may write it
}

// markedPath returns the file by which members recognise the draft.
func (m *member) markedPath() string {
	if raster.FolderOf(m.Output.OutputKind().Name) != nil {
		return m.File.Path + "/" + storage.MarkFile
	}
	return m.File.Path
}

// offer describes the draft on the head. For other hosts it first gives the draft a new time, which
// no earlier copy of the disk has.
func (m *member) offer() (offer, error) {
	if file, ok := m.file.(interface{ HasOneWriter() bool }); ok && file.HasOneWriter() {
		return offer{}, nil
	}
	shared := m.sharable && m.group.Spread() && unix.Utimes(m.markedPath(), nil) == nil
	info, err := m.describeDraft()
	return offer{&info, shared}, m.File.failure(err)
}

// describeDraft opens the draft again, so that its attributes are those of the server.
func (m *member) describeDraft() (storage.Info, error) {
	f, err := storage.Open(m.Life, m.File.Store, m.markedPath())
	if err != nil {
		return storage.Info{}, err
	}
	defer f.Close()
	return f.Stat()
}

// join opens the draft if this member can write the offered file, and reports whether it can.
func (m *member) join(o offer) bool {
	if o.File == nil {
		return false
	}
	files.Refresh(m.File.Path) // an earlier attempt may have had a draft of this name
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
	if !m.group.BesideHead(m.group.Rank()) && !(o.Shared && m.sharable) {
		return false
	}
	named, err := m.describeDraft()
	if err != nil {
		m.CutOff.Note(err)
		return false
	}
	if written, err := m.file.Stat(m.Life); err != nil || written.Device != named.Device || written.Inode != named.Inode {
		return false
	}

	// A program that mirrors folders may have copied the size and the time to another host. A shared
	// file system has the same inode numbers on all hosts, a copy does not.
	own := storage.Identity{Version: named.Version, Size: named.Size}
	return named.Inode == o.File.Inode && own.Same(storage.Identity{Version: o.File.Version, Size: o.File.Size})
}
