package folder

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"sync"

	"golang.org/x/sys/unix"

	"halorun/internal/files"
	"halorun/internal/machine"
	"halorun/internal/raster"
	"halorun/internal/storage"
	"halorun/internal/storage/remote"
)

// store holds the outputs of a process until they are complete. They are in the output folder or, if
// the process cannot write there, in memory to be sent to the Dispatcher.
type store struct {
	ctx    context.Context // does not end with the job, so that a computed picture is not lost
	job    *Job
	writes bool
	name   string // prefix of this process's temporary files
	device uint64 // of Job.Temp

	mu sync.Mutex
	// folders reports for each existing folder whether it is on the same file system as Job.Temp.
	folders map[string]bool
	open    map[*pending]bool
}

// inStore reports whether the output folder is at an address, where every member can write.
func (j *Job) inStore() bool { return j.Store.IsRemote(j.Output) }

// begin prepares the store. No other process may have the same name.
func (s *store) begin(ctx context.Context, j *Job, name string, writes bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.ctx, s.job, s.writes, s.name = context.WithoutCancel(ctx), j, writes, name
	s.folders, s.open = make(map[string]bool), make(map[*pending]bool)
	if st, err := os.Stat(j.Temp); err == nil {
		s.device = deviceOf(st)
	}
}

// clear removes all incomplete outputs.
func (s *store) clear() {
	s.mu.Lock()
	var open []*pending
	for p := range s.open {
		open = append(open, p)
	}
	s.mu.Unlock()
	for _, p := range open {
		p.abort()
	}
}

// pending is an incomplete output.
type pending struct {
	storage.Target // nil if there is a parcel
	file           storage.Writer
	parcel         *parcel // the file, if that is in memory
	store          *store
	size           int64  // set before the commit of one object at an address
	format         string // set if it consists of many files
}

// create creates and opens the file for a picture's output.
func (s *store) create(e *Entry, mediaType string) (*pending, error) {
	if !s.writes {
		f, err := newParcel() // until Put is called, it is a plain file
		if err != nil {
			return nil, err
		}
		return &pending{file: f, parcel: f, store: s}, nil
	}
	p, err := s.prepare(e, storage.Options{Type: mediaType, Private: s.job.inStore()})
	if err != nil {
		return nil, err
	}
	if p.file, err = s.job.Store.Write(s.ctx, p.Draft()); err != nil {
		p.abort()
		return nil, err
	}
	return p, nil
}

// prepare creates the file for a picture's output in the output folder, without opening it. It completes
// the options.
func (s *store) prepare(e *Entry, o storage.Options) (*pending, error) {
	target := storage.Join(s.job.Output, e.Out)
	renamable, err := s.makeFolder(storage.Dir(target))
	if err != nil {
		return nil, err
	}
	o.Folder = s.job.FolderOf(e)
	if s.job.inStore() {
		o.Draft = s.job.ID // lets it take over the folder of a lost rank
	} else if renamable && o.Folder != nil {
		o.Draft = filepath.Join(s.job.Temp, fmt.Sprintf(".%s.halorun-%08x", s.name, e.N)) // only such folders are ever removed
	} else if renamable {
		o.Draft = filepath.Join(s.job.Temp, fmt.Sprintf("%s-%d", s.name, e.N))
	}
	p, err := s.job.Store.Create(s.ctx, target, o)
	if err != nil {
		return nil, err
	}
	pend := s.pendingOf(e, p)
	s.mu.Lock()
	s.open[pend] = true
	s.mu.Unlock()
	return pend, nil
}

func (s *store) pendingOf(e *Entry, t storage.Target) *pending {
	p := &pending{Target: t, store: s}
	if f := raster.Named(s.job.recipe(e).Format); f.Folder {
		p.format = f.Name
	}
	return p
}

// makeFolder creates a folder if it is missing, and reports whether files can be renamed from
// Job.Temp into it.
func (s *store) makeFolder(path string) (renamable bool, err error) {
	if s.job.inStore() {
		return false, nil
	}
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

// commit gives the output its final name and describes it in the picture's record.
func (p *pending) commit(r *Record) error {
	job := p.store.job
	r.Durable, r.Folder = job.durable(), p.format
	if err := p.closeFile(r.Durable); err != nil {
		return err
	}
	if !job.inStore() {
		if err := job.measure(p.store.ctx, p.Draft(), true, r); err != nil {
			return err
		}
	}
	if err := p.Commit(p.store.ctx, r.Durable); err != nil {
		return err
	}
	p.forget()
	if r.OutputTag = remote.TagOf(p.Target); r.OutputTag != "" {
		r.Bytes = p.size
	} else if job.inStore() {
		return job.describeOutput(p.store.ctx, r)
	}
	return nil
}

func (p *pending) closeFile(durable bool) (err error) {
	if p.file == nil {
		return nil
	}
	if durable {
		err = p.file.Sync(p.store.ctx)
	}
	err = errors.Join(err, p.file.Close())
	p.file = nil
	return err
}

// abort removes the output, unless it is committed.
func (p *pending) abort() {
	if p == nil {
		return // it could not be created
	}
	if p.file != nil {
		p.file.Close()
		p.file = nil
	}
	if p.Target != nil {
		p.Abort(p.store.ctx)
	}
	p.forget()
}

func (p *pending) forget() {
	p.store.mu.Lock()
	defer p.store.mu.Unlock()
	delete(p.store.open, p)
}

// mark describes a file in Job.Temp. Members that can read this file share the Dispatcher's output
// folder. A mark without a name describes that folder itself, and only to members on the same machine.
type mark struct {
	Name    string
	Content []byte
	Boot    string
	Device  uint64
	Inode   uint64
}

// makeMark writes the mark.
func makeMark(j *Job) (mark, error) {
	k := mark{Name: "mark-0", Content: randomBytes(32), Boot: machine.Boot()}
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

// canWrite reports whether this member can write the Dispatcher's output folder.
func (m *Member) canWrite(k mark) bool {
	if k.Name == "" {
		st, err := os.Stat(m.job.Output)
		return err == nil && k.Boot == m.boot && deviceOf(st) == k.Device && inodeOf(st) == k.Inode && unix.Access(m.job.Output, unix.W_OK|unix.X_OK) == nil
	}
	f, st, err := files.OpenRegular(filepath.Join(m.job.Temp, k.Name), os.O_RDONLY)
	if err != nil {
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
		return false
	}
	return unix.Access(m.job.Temp, unix.W_OK|unix.X_OK) == nil && unix.Access(m.job.Output, unix.W_OK|unix.X_OK) == nil
}
