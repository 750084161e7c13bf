package store

import (
	"os"
	"slices"

	"halorun/internal/files"
)

// change is a change of the store. Its functions are called with Store.mu held.
type change struct {
	prepare func() ([][]byte, error) // returns the records; none if there is nothing to do
	apply   func()                   // changes the memory after the records are on the disk
	undo    func()                   // after prepare has succeeded and writing has failed; may be nil
	frees   bool                     // it deletes files, so it is applied even if the disk has no room for its records

	ended bool
	err   error
}

// commit writes the records of a change to the disk and applies it. Changes that wait for the disk at
// the same time are written together.
func (s *Store) commit(c *change) error {
	s.queueMu.Lock()
	s.queue = append(s.queue, c)
	s.queueMu.Unlock()

	s.writing.Lock()
	defer s.writing.Unlock()
	if c.ended { // another goroutine has written it, too
		return c.err
	}
	s.queueMu.Lock()
	all := s.queue
	s.queue = nil
	s.queueMu.Unlock()
	s.commitAll(all)
	return c.err
}

func (s *Store) commitAll(all []*change) {
	err := s.write(s.prepare(all))
	s.apply(all, err)
	freed := files.IsFull(err) && slices.ContainsFunc(all, func(c *change) bool { return c.frees })
	if freed || err == nil && s.log.Bytes() >= s.compact {
		// The changes are applied in any case. After an error the next one begins a new journal.
		s.failed = s.begin() != nil
	}
}

func (s *Store) prepare(all []*change) (records [][]byte) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, c := range all {
		var r [][]byte
		r, c.err = c.prepare()
		records = append(records, r...)
	}
	return records
}

// apply ends changes. err is the result of writing their records.
func (s *Store) apply(all []*change, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, c := range all {
		c.ended = true
		switch {
		case c.err != nil:
		case err == nil, c.frees && files.IsFull(err):
			c.apply()
		default:
			c.err = err
			if c.undo != nil {
				c.undo()
			}
		}
	}
}

// write appends records. After success they survive a crash of the host, and this server was the
// newest when they were written.
func (s *Store) write(records [][]byte) error {
	if s.closed {
		return os.ErrClosed
	}
	if err := newest(s.dir, s.number); err != nil {
		return err
	}
	if s.failed {
		// A journal accepts nothing after an error, such as a full disk.
		if err := s.begin(); err != nil {
			return err
		}
	}
	s.pause()
	err := s.log.Append(records...)
	s.pause()
	if err == nil {
		err = s.log.Sync()
	}
	s.pause()
	if err == nil {
		err = newest(s.dir, s.number)
	}
	s.failed = err != nil
	return err
}
