package store

import (
	"cmp"
	"fmt"
	"path/filepath"
	"slices"
)

func inputName(job string, image int) string { return fmt.Sprintf("%s.%d", job, image) }

// Input returns the path of an image's input.
func (s *Store) Input(job string, image int) string {
	return filepath.Join(s.dir, inputs, inputName(job, image))
}

// NewResult returns the name for an image's result. It differs from the name that a former server
// uses, whose ranks may still be writing.
func (s *Store) NewResult(job string, image int) string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return fmt.Sprintf("%s-%d", inputName(job, image), s.number)
}

// Result returns the path of the result with the given name.
func (s *Store) Result(name string) string { return filepath.Join(s.dir, results, name) }

// Made returns the path of a result with the given ETag that was made for the same client, or "".
func (s *Store) Made(client, etag string) (string, *Remarks) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if end := s.made[[2]string{client, etag}]; end != nil {
		return s.Result(end.Result), end.Remarks
	}
	return "", nil
}

// Work returns the path for a file or folder that is deleted when the next server starts, or earlier.
func (s *Store) Work(name string) string { return filepath.Join(s.dir, work, name) }

// Dir returns the data folder.
func (s *Store) Dir() string { return s.dir }

// Uploads returns the folder for uploads in parts. The store does not read it.
func (s *Store) Uploads() string { return filepath.Join(s.dir, uploads) }

// lend returns a job to a caller, who must not modify it. Later changes do not affect it.
func (s *Store) lend(j *Job) *Job {
	s.lent[j.ID] = true
	return j
}

// own returns a job that can be modified. It is a copy if callers have the job.
func (s *Store) own(id string) *Job {
	if s.lent[id] {
		s.jobs[id] = s.jobs[id].clone()
		delete(s.lent, id)
	}
	return s.jobs[id]
}

// Job returns a job as it is now, or nil. The caller must not modify it, nor the jobs that the
// functions below return.
func (s *Store) Job(id string) *Job {
	s.mu.Lock()
	defer s.mu.Unlock()
	if j := s.jobs[id]; j != nil {
		return s.lend(j)
	}
	return nil
}

// Waits reports whether an image exists and has not ended.
func (s *Store) Waits(job string, image int) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	p := s.image(job, image)
	return p != nil && p.End == nil
}

// Jobs returns all jobs, the oldest first.
func (s *Store) Jobs() []*Job { return s.some(func(*Job) bool { return true }) }

// JobsOf returns a client's jobs, the oldest first.
func (s *Store) JobsOf(client string) []*Job {
	return s.some(func(j *Job) bool { return j.Client == client })
}

func (s *Store) some(wanted func(*Job) bool) (all []*Job) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, j := range s.jobs {
		if wanted(j) {
			all = append(all, s.lend(j))
		}
	}
	slices.SortFunc(all, func(a, b *Job) int { return cmp.Or(a.Created.Compare(b.Created), cmp.Compare(a.ID, b.ID)) })
	return all
}

// WithKey returns the job for which a client has used an Idempotency-Key, or nil.
func (s *Store) WithKey(client, key string) *Job {
	s.mu.Lock()
	defer s.mu.Unlock()
	if j := s.jobs[s.keys[[2]string{client, key}]]; j != nil {
		return s.lend(j)
	}
	return nil // or the job is being written
}
