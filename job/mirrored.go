package job

import (
	"context"
	"errors"
	"sync"
	"time"

	"halorun/internal/storage/lease"
	"halorun/internal/storage/mirror"
	"halorun/launcher/observe/messages"
	"halorun/ranks/checkpoint"
	"halorun/ranks/checkpoint/journal"
)

// journalEvery is the longest interval at which a journal is uploaded, and shortestEvery the shortest.
const journalEvery, shortestEvery = 2 * time.Second, 100 * time.Millisecond

// mirrored is a journal in a store, whose local copy is a temporary file.
type mirrored struct {
	*mirror.Journal
	ctx     context.Context
	cancel  context.CancelFunc
	warn    func(error)
	waits   func() bool  // reports whether the job waits for stores
	release func() error // of a lease that serves only the journal; may be nil
}

// mirrorJournal downloads the journal of a lease into j, and uploads what is added until j is closed.
func (o *Request) mirrorJournal(ctx context.Context, j *imageJournal, held *lease.Lease, compact func() error) (err error) {
	if j.file, err = newJournalFile(); err != nil {
		return err
	}
	m := &mirrored{waits: o.Store.Remote.Client().Waits}
	if m.Journal, err = mirror.OpenJournal(ctx, held, j.file, compact); err != nil {
		return err
	}
	var once sync.Once
	m.warn = func(err error) {
		once.Do(func() {
			o.Log.Warn(messages.OneLine("finished images may be computed again by a later job: " + err.Error()))
		})
	}
	m.ctx, m.cancel = context.WithCancel(context.Background())
	every := journalEvery
	if o.Checkpoint.Mode == checkpoint.Every {
		every = min(every, max(o.Checkpoint.Every, shortestEvery))
	}
	go m.follow(every)
	j.mirrored = m
	return nil
}

func (m *mirrored) follow(every time.Duration) {
	tick := time.NewTicker(every)
	defer tick.Stop()
	for {
		select {
		case <-m.ctx.Done():
			return
		case <-tick.C:
			m.push()
		}
	}
}

func (m *mirrored) push() {
	if err := m.Push(m.ctx); err != nil && m.ctx.Err() == nil && !errors.Is(err, lease.ErrLost) {
		m.warn(err)
	}
}

// attach makes each sync of the log an upload. m may be nil.
func (m *mirrored) attach(log *journal.Log) {
	if m != nil {
		log.SyncWith(m.push)
	}
}

// close uploads the rest. m may be nil.
func (m *mirrored) close() {
	if m == nil {
		return
	}
	if !m.waits() { // otherwise the upload ends when the job stops waiting for the store
		limit := time.AfterFunc(finalUploadTimeout, func() {
			m.warn(errors.New("the store of the journal does not answer"))
			m.cancel()
		})
		defer limit.Stop()
	}
	m.push()
	m.cancel()
	if m.release != nil {
		_ = m.release() // the next job then waits a few seconds
	}
}
