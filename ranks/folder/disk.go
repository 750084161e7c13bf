package folder

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"golang.org/x/sys/unix"

	"halorun/internal/files"
	"halorun/internal/platform"
	"halorun/internal/storage"
)

// toDisk is the destination with a path. Drafts lie in Job.Temp, and are renamed.
type toDisk struct{}

func (toDisk) singleWriterOptions(s *draftStore, mediaType string) storage.Options {
	return storage.Options{Type: mediaType, Private: s.inOrder}
}

func (toDisk) failure(_ *Job, err error) error { return err }

func (toDisk) put(_ context.Context, _ *thread, w *work, now func(*work) error) error { return now(w) }

func (toDisk) prepare(s *draftStore, e *Entry, o *storage.Options) error {
	renamable, err := s.makeFolder(storage.Dir(storage.Join(s.job.Output, e.Out)))
	if renamable && o.Folder != nil {
		o.Draft = filepath.Join(s.job.Temp, fmt.Sprintf(".%s.halorun-%08x", s.name, e.N)) // only such folders are ever removed
	} else if renamable && !s.inOrder {
		o.Draft = filepath.Join(s.job.Temp, fmt.Sprintf("%s-%d", s.name, e.N))
	}
	return err
}

// makeFolder creates a folder if it is missing, and reports whether files can be renamed from
// Job.Temp into it.
func (s *draftStore) makeFolder(path string) (renamable bool, err error) {
	s.mu.Lock()
	renamable, known := s.folders[path]
	s.mu.Unlock()
	if known {
		return renamable, nil
	}
	if err := os.MkdirAll(path, 0o777); err != nil {
		return false, err
	}
	st, err := os.Stat(path)
	if err != nil {
		return false, err
	}
	renamable = deviceOf(st) == s.device
	s.mu.Lock()
	defer s.mu.Unlock()
	s.folders[path] = renamable
	return renamable, nil
}

func (toDisk) commit(p *pendingOutput, r *Record) error {
	if err := p.store.job.measure(p.store.ctx, p.Draft(), r); err != nil {
		return err
	}
	if err := p.publish(r.Durable); err != nil {
		return err
	}
	r.Marked = files.Mark(storage.Join(p.store.job.Output, r.Out))
	return nil
}

// putNew commits an output that replaces no file, and reports whether it has.
func (s *draftStore) putNew(e *Entry, content []byte, r *Record) bool {
	var o storage.Options
	path := storage.Join(s.job.Output, e.Out)
	if (toDisk{}).prepare(s, e, &o) != nil || o.Draft == "" || !files.PutNew(path, o.Draft, content) {
		return false
	}
	r.Bytes, r.Marked = int64(len(content)), files.Mark(path)
	return !s.job.Update || s.job.measure(s.ctx, path, r) == nil
}

func (toDisk) sync(j *Job) error { return platform.SyncTree(j.Output) }

// mark describes a file in Job.Temp. Members that can read this file share the Dispatcher's output
// folder. A mark without a name describes that folder itself, and only to members on the same machine.
type mark struct {
	Name    string
	Content []byte
	Boot    string
	Device  uint64
	Inode   uint64
}

// share writes the mark.
func (toDisk) share(j *Job) (mark, error) {
	k := mark{Name: "mark-0", Content: randomBytes(32), Boot: platform.Boot()}
	path := filepath.Join(j.Temp, k.Name)
	err := os.Mkdir(j.Temp, 0o777)
	if err == nil || errors.Is(err, fs.ErrExist) {
		err = os.WriteFile(path, k.Content, 0o666)
	}
	if j.Serves && files.IsFull(err) { // a server must start, so that its clients can delete results
		k.Name, path = "", j.Output
	} else if err != nil {
		return k, err
	}
	st, err := os.Stat(path)
	if err == nil {
		k.Device, k.Inode = deviceOf(st), inodeOf(st)
	}
	return k, err
}

func (toDisk) canWrite(m *Member, k mark) bool {
	if k.Name == "" {
		st, err := os.Stat(m.job.Output)
		return err == nil && k.Boot == m.boot && deviceOf(st) == k.Device && inodeOf(st) == k.Inode && unix.Access(m.job.Output, unix.W_OK|unix.X_OK) == nil
	}
	if disk, _ := platform.DiskAt(m.job.Output); k.Boot != m.boot && !(files.Mount{Disk: disk}).TakesHosts() {
		return false
	}
	files.Refresh(m.job.Temp)
	f, st, err := files.OpenRegular(filepath.Join(m.job.Temp, k.Name), os.O_RDONLY)
	if err != nil {
		m.cutOff.Note(err)
		return false
	}
	defer f.Close()
	// A shared file system has the same inode numbers on all hosts, but not the same device
	// numbers.
	if inodeOf(st) != k.Inode || st.Size() != int64(len(k.Content)) || k.Boot == m.boot && deviceOf(st) != k.Device {
		return false
	}
	b := make([]byte, len(k.Content))
	if _, err := f.ReadAt(b, 0); err != nil || string(b) != string(k.Content) {
		m.cutOff.Note(err)
		return false
	}
	return unix.Access(m.job.Temp, unix.W_OK|unix.X_OK) == nil && unix.Access(m.job.Output, unix.W_OK|unix.X_OK) == nil
}
