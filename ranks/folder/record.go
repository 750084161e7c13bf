package folder

import (
	"encoding/json"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"halorun/ranks/checkpoint"
	"halorun/ranks/checkpoint/journal"
)

// recorder writes the journal. If that fails, the job continues without a journal.
type recorder struct {
	job    *Job
	log    *journal.Log      // nil: no journal
	pacer  *checkpoint.Pacer // for commits
	closed bool              // guarded by pacer.Hold
	syncs  sync.WaitGroup
	broken atomic.Pointer[error]
	added  [][]byte        // for flush; guarded by Dispatcher.mu
	fresh  []*Record       // for Dispatcher.Recorded
	loose  unclaimedPieces // guarded by Dispatcher.mu

	written  atomic.Pointer[chan struct{}] // is closed when the latest flush has ended
	patience time.Duration                 // of flush, which halves it whenever it has passed; guarded by Dispatcher.mu
}

func newRecorder(j *Job, log *journal.Log) *recorder {
	pacer := checkpoint.NewPacer(j.Checkpoint.Mode, j.Checkpoint.Every)
	c := &recorder{job: j, log: log, pacer: pacer, loose: make(unclaimedPieces), patience: time.Second}
	nothing := make(chan struct{})
	close(nothing)
	c.written.Store(&nothing)
	return c
}

// add notes how an image ended.
func (c *recorder) add(r *Record) {
	if c.log == nil {
		return
	}
	c.loose.claim(r)
	own := *r
	own.Notices = slices.Clone(r.Notices)
	c.fresh = append(c.fresh, &own)
	kept := *r
	kept.Traceback, kept.Large = "", false
	if !c.job.Update {
		kept.Marked = nil
	}
	b, err := json.Marshal(&kept)
	if err == nil {
		c.added = append(c.added, b)
	}
	c.check(err)
}

// flush appends the added records in one write. The launcher needs the caller's lock, so flush leaves a write that hangs
// behind. Later ones queue up after it.
func (c *recorder) flush() {
	if len(c.added) == 0 {
		return
	}
	records, written := c.added, make(chan struct{})
	before := *c.written.Swap(&written)
	c.added = nil
	c.syncs.Go(func() {
		<-before
		c.check(c.log.Append(records...))
		close(written)
		c.commit()
	})

	select {
	case <-written:
	case <-time.After(c.patience):
		c.patience /= 2
	}
}

// commit makes the outputs of the appended records durable, if that is due.
func (c *recorder) commit() {
	switch c.job.Checkpoint.Mode {
	case checkpoint.Off:
	case checkpoint.All: // the outputs are on the disk already
		c.check(c.log.Sync()) // several records share one
	default:
		c.pacer.Go(func() { c.check(c.syncAll()) })
	}
}

// Recorded returns copies of the records for the journal since the last call.
func (d *Dispatcher) Recorded() []*Record {
	d.mu.Lock()
	defer d.mu.Unlock()
	all := d.record.fresh
	d.record.fresh = nil
	return all
}

// check keeps the first error.
func (c *recorder) check(err error) {
	if err != nil {
		err = fmt.Errorf("journal: %w", err)
		c.broken.CompareAndSwap(nil, &err)
	}
}

// failed returns the first error, or nil.
func (c *recorder) failed() error {
	if err := c.broken.Load(); err != nil {
		return *err
	}
	return nil
}

// syncAll writes the recorded outputs to the disk, and then the journal. Outputs written by other
// hosts are durable only if their file system syncs files when they are closed.
func (c *recorder) syncAll() error {
	<-*c.written.Load()
	upTo := c.log.Bytes()
	if err := c.job.destination().sync(c.job); err != nil {
		return fmt.Errorf("sync the outputs: %w", err)
	}
	b, err := json.Marshal(Record{Synced: true, Bytes: upTo})
	if err == nil {
		err = c.log.Append(b)
	}
	if err == nil {
		err = c.log.Sync()
	}
	return err
}

// close waits for running commits.
func (c *recorder) close() {
	c.syncs.Wait()
	defer c.pacer.Hold()()
	c.closed = true
}
