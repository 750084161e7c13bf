package store

import (
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"sync"

	"halorun/internal/files"
	"halorun/internal/platform"
	"halorun/ranks/checkpoint/journal"
)

// Store is the data folder of the server that writes it. It is safe for concurrent use. After a
// takeover, nothing more can be written.
type Store struct {
	dir string

	queueMu sync.Mutex
	queue   []*change

	// writing is held while the journal is written, and taken before mu. It guards these fields:
	writing sync.Mutex
	file    *os.File // the journal
	log     *journal.Log
	compact int64 // size at which the journal is compacted
	failed  bool  // the last write to the journal has failed
	blank   bool  // the journal is empty, and older ones have the records
	closed  bool

	// mu guards the fields below. number, jobs and kept change only while writing is held, too, so either
	// lock is enough to read them.
	mu     sync.Mutex
	number int // of the journal
	jobs   map[string]*Job
	lent   map[string]bool      // jobs that callers hold; copied before a change
	keys   map[[2]string]string // IDs of jobs by client and Idempotency-Key
	made   map[[2]string]*End   // results by client and ETag
	links  map[string]place     // images by the secret of their link
	usage  map[string]Usage     // by client
	total  Usage                // of all clients together
	kept   settings
	latest []ended            // the images that ended last, in this order
	next   map[string]*Change // of jobs that somebody has followed

	step func() // called between the steps of a write, so that tests can stop there; may be nil
}

// Folders within the data folder.
const (
	inputs  = "inputs"
	results = "results"
	uploads = "uploads"
	work    = "work"
)

// minCompact is the smallest size at which a journal is compacted.
const minCompact = 4 << 20

// ErrServed reports that another server is using the data folder.
var ErrServed = errors.New("another server is using the data folder")

// Open takes over the data folder, which it creates if necessary. It returns ErrServed if another
// server is alive; see Wait.
func Open(dir string) (*Store, error) {
	l, err := look(dir)
	if err != nil {
		return nil, err
	}
	if l.locked {
		return nil, ErrServed
	}
	return take(dir, nil)
}

// take takes over the data folder, whether or not another server is alive.
func take(dir string, step func()) (*Store, error) {
	for _, d := range []string{inputs, results, uploads, work} {
		if err := os.MkdirAll(filepath.Join(dir, d), 0o700); err != nil {
			return nil, err
		}
	}
	all, err := numbers(dir)
	if err != nil {
		return nil, err
	}
	s := &Store{dir: dir, lent: make(map[string]bool), keys: make(map[[2]string]string), made: make(map[[2]string]*End), links: make(map[string]place), usage: make(map[string]Usage), next: make(map[string]*Change), step: step}
	if len(all) > 0 {
		s.number = all[len(all)-1]
	}
	if err = s.claimNext(); files.IsFull(err) && s.lockNewest() {
		err = nil
	}
	if err == nil {
		s.pause()
		s.jobs, s.kept, err = replay(dir, all)
	}
	if err == nil {
		s.dropMissing()
		err = s.begin()
	}
	if s.failed = s.jobs != nil && files.IsFull(err); err != nil && !s.failed {
		s.file.Close()
		return nil, err
	}
	for _, j := range s.jobs {
		s.remember(j)
	}
	return s, s.sweep()
}

// lockNewest reports whether it could lock the journal of a server that has ended. That keeps other
// servers out while the disk has no room even for an empty journal.
func (s *Store) lockNewest() bool {
	var err error
	s.file, err = os.OpenFile(filepath.Join(s.dir, journalName(s.number)), os.O_RDWR, 0)
	return err == nil && !platform.LacksLocks(s.file.Name()) && platform.Lock(s.file) == nil
}

// dropMissing deletes images whose results are missing. They were deleted while the disk had no room
// for the record.
func (s *Store) dropMissing() {
	files.Refresh(filepath.Join(s.dir, results))
	for id, j := range s.jobs {
		for i, p := range j.Images {
			if p.State != Done {
				continue
			}
			if _, err := os.Lstat(s.Result(p.End.Result)); errors.Is(err, os.ErrNotExist) {
				j.Images[i] = Image{State: Deleted, End: &End{Time: p.End.Time}}
			}
		}
		if j.allDeleted() {
			delete(s.jobs, id)
		}
	}
}

// begin continues with an empty journal: it copies jobs and settings into it, and deletes the older
// journals. After an error it can be called again. s.writing must be held.
func (s *Store) begin() error {
	if !s.blank {
		if err := s.claimNext(); err != nil {
			return err
		}
		s.pause()
	}
	log, err := journal.Open(s.file, journalID(s.number))
	for _, id := range slices.Sorted(maps.Keys(s.jobs)) {
		if err == nil {
			err = log.Append(recordsOf(s.jobs[id])...)
			s.pause()
		}
	}
	for r := range s.kept.records() {
		if err == nil {
			err = log.Append(r)
			s.pause()
		}
	}
	if err == nil {
		err = log.Sync()
	}
	s.blank = files.IsFull(err) && s.file.Truncate(0) == nil // an incomplete copy only takes space
	if err != nil {
		return fmt.Errorf("write the journal: %w", err)
	}
	s.log, s.compact = log, max(minCompact, 4*log.Bytes())
	s.pause()
	all, err := numbers(s.dir)
	for _, n := range all {
		if n < s.number && err == nil {
			err = os.Remove(filepath.Join(s.dir, journalName(n)))
			s.pause()
		}
	}
	return errors.Join(err, newest(s.dir, s.number))
}

// claimNext creates the next journal, which is empty. From now on it shows other servers that this one
// is alive.
func (s *Store) claimNext() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	f, err := claim(s.dir, s.number+1)
	if errors.Is(err, os.ErrExist) {
		err = ErrReplaced
	}
	if err != nil {
		return err
	}
	s.file.Close() // an error does not matter: what was written is on the disk
	s.number, s.file, s.blank = s.number+1, f, true
	return nil
}

// pause marks a point between two steps of a write at which tests can stop the store.
func (s *Store) pause() {
	if s.step != nil {
		s.step()
	}
}

// Close ends the use of the folder, so that another server can open it at once.
func (s *Store) Close() error {
	s.writing.Lock()
	defer s.writing.Unlock()
	s.closed = true
	return s.file.Close()
}

// sweep deletes inputs and results that no job needs. They remain after a crash.
func (s *Store) sweep() error {
	needed := make(map[string]bool)
	for id, j := range s.jobs {
		for i, p := range j.Images {
			if p.End == nil {
				needed[s.Input(id, i)] = true
			} else if p.End.Result != "" {
				needed[s.Result(p.End.Result)] = true
			}
		}
	}
	var errs error
	for _, folder := range []string{inputs, results, work} {
		entries, err := os.ReadDir(filepath.Join(s.dir, folder))
		errs = errors.Join(errs, err)
		for _, e := range entries {
			if path := filepath.Join(s.dir, folder, e.Name()); !needed[path] {
				errs = errors.Join(errs, os.RemoveAll(path)) // ranks have folders in work
			}
		}
	}
	return errs
}
