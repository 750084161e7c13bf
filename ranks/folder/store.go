package folder

import (
	"context"
	"errors"
	"maps"
	"os"
	"slices"
	"sync"

	"halorun/internal/files"
	"halorun/internal/storage"
)

// draftStore holds the outputs of a process until they are complete. They are in the output folder
// or, if the process cannot write there, in memory to be sent to the Dispatcher.
type draftStore struct {
	ctx     context.Context // does not end with the job, so that a computed image is not lost
	job     *Job
	writes  bool   // this process can write the output folder
	name    string // prefix of this process's temporary files
	device  uint64 // of Job.Temp
	inOrder bool   // see files.Mount

	mu sync.Mutex
	// folders reports for each existing folder whether it is on the same file system as Job.Temp.
	folders map[string]bool
	open    map[*pendingOutput]bool
}

// begin prepares the draftStore. No other process may have the same name.
func (s *draftStore) begin(ctx context.Context, j *Job, name string, writes bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.ctx, s.job, s.writes, s.name = context.WithoutCancel(ctx), j, writes, name
	s.folders, s.open = make(map[string]bool), make(map[*pendingOutput]bool)
	if st, err := os.Stat(j.Temp); err == nil {
		s.device, s.inOrder = deviceOf(st), writes && files.MountAt(j.Temp).InOrder
	}
}

// clear removes all incomplete outputs.
func (s *draftStore) clear() {
	s.mu.Lock()
	open := slices.Collect(maps.Keys(s.open))
	s.mu.Unlock()
	for _, p := range open {
		p.abort()
	}
}

// pendingOutput is an incomplete output.
type pendingOutput struct {
	storage.Target // nil if the output is in outputBuffer, or only a table
	file           storage.Writer
	outputBuffer   *outputBuffer // the file, if that is in memory
	store          *draftStore
	size           int64  // set before the commit of one object at an address
	format         string // set if it consists of many files
}

// create creates and opens the file for an image's output.
func (s *draftStore) create(e *Entry, mediaType string) (*pendingOutput, error) {
	if s.job.OnlyTable() {
		return &pendingOutput{store: s}, nil
	}
	if !s.writes {
		f, err := newOutputBuffer() // until Put is called, it is a plain file
		if err != nil {
			return nil, err
		}
		return &pendingOutput{file: f, outputBuffer: f, store: s}, nil
	}
	p, err := s.prepare(e, s.job.destination().singleWriterOptions(s, mediaType))
	if err != nil {
		return nil, err
	}
	if p.file, err = s.job.Store.Write(s.ctx, p.Draft()); err != nil {
		p.abort()
		return nil, err
	}
	return p, nil
}

// prepare creates the file for an image's output in the output folder, without opening it. It completes
// the options.
func (s *draftStore) prepare(e *Entry, o storage.Options) (*pendingOutput, error) {
	o.Folder = s.job.FolderOf(e)
	if err := s.job.destination().prepare(s, e, &o); err != nil {
		return nil, err
	}
	p, err := s.job.Store.Create(s.ctx, storage.Join(s.job.Output, e.Out), o)
	if err != nil {
		return nil, err
	}
	pend := s.pendingOf(e, p)
	s.mu.Lock()
	s.open[pend] = true
	s.mu.Unlock()
	return pend, nil
}

func (s *draftStore) pendingOf(e *Entry, t storage.Target) *pendingOutput {
	return &pendingOutput{Target: t, store: s, format: s.job.recipe(e).OutputKind().Name}
}

// commit gives the output its final name and describes it in the image's record.
func (p *pendingOutput) commit(r *Record) error {
	job := p.store.job
	r.Durable, r.Folder = job.durable(), p.format
	if err := p.closeFile(r.Durable); err != nil {
		return err
	}
	return job.destination().commit(p, r)
}

// publish commits the closed draft.
func (p *pendingOutput) publish(durable bool) error {
	err := p.Commit(p.store.ctx, durable)
	if err == nil {
		p.forget()
	}
	return err
}

func (p *pendingOutput) closeFile(durable bool) (err error) {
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
func (p *pendingOutput) abort() {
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

func (p *pendingOutput) forget() {
	p.store.mu.Lock()
	defer p.store.mu.Unlock()
	delete(p.store.open, p)
}

// TempPrefix begins the name of the folder for incomplete outputs.
const TempPrefix = ".halorun-"

// TempName returns the name of a job's folder for incomplete outputs, within the output folder.
func TempName(job string) string { return TempPrefix + job }
