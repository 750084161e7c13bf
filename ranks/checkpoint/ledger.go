package checkpoint

import (
	"context"
	"crypto/sha256"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"halorun/internal/rowset"
	"halorun/internal/storage/mirror"
	"halorun/kernels"
	"halorun/ranks/checkpoint/ledger"
	"halorun/ranks/group"
	"halorun/ranks/meter"
)

// Member describes the process that has a Ledger.
type Member struct {
	ID      uint32
	Threads int
	Began   time.Time
	Meter   *meter.Meter
	Probe   meter.Probe
	Failed  func(error) // gets the errors of recording in a store; may be nil
}

// Ledger is a member's part of a job's ledger. A nil pointer records and restores nothing.
type Ledger struct {
	options Options
	member  Member
	name    string // begins the names of this member's files, before a dot
	medium  medium
	last    int  // the last stage
	costly  bool // the job runs user code, so even its first seconds are worth recording

	open    func() (*ledger.Writer, error) // opens the ledger before the first record
	writer  atomic.Pointer[ledger.Writer]  // nil until the ledger is open
	stopped atomic.Bool                    // nothing more is recorded
	failure atomic.Pointer[string]         // the first error of recording or of the store
	lost    atomic.Pointer[error]          // why OUTPUT could not be synced

	spent, bytes atomic.Int64 // time (ns) and bytes of storing tiles
	skipped      atomic.Int64 // finished rows of all stages without a record

	pacer  *Pacer
	output atomic.Pointer[func() error] // syncs OUTPUT; the latest one that Commit got
	urgent atomic.Bool                  // Save was called, so tiles are recorded at any cost
	closed bool                         // guarded by pacer.Hold

	items    items
	batches  batches
	appended appended
	draft    draftFiles
	loaded   loaded
}

// medium makes the files in Options.Dir outlast their process.
type medium interface {
	// sync makes the records durable, and syncItems the files of items. An error of the disk
	// ends the recording.
	sync()
	syncItems([]ledger.PageFile)
	// list returns the files that any member can fetch, and fetch puts some of them into Options.Dir. What fails to
	// arrive is computed again.
	list(context.Context) mirror.Listing
	fetch(context.Context, mirror.Listing)
	// handOver lets a resumed job do without the hosts of the members that leave.
	handOver(context.Context, *group.Group) error
	close()
}

// Open returns a member's Ledger, or nil in mode Off. Its files are created with the first record.
func Open(o Options, m Member) *Ledger {
	if o.Mode == Off {
		return nil
	}
	l := &Ledger{options: o, member: m, name: fmt.Sprintf("%s-m%d", o.Name, m.ID), pacer: NewPacer(o.Mode, o.Every)}
	l.batches.places, l.batches.forgotten = make(map[batchKey]ledger.Place), make(map[int]rowset.Set)
	l.items.tried = make(map[string]bool)
	l.loaded = loaded{segments: make(map[string]segment), inputSums: make(map[int64]uint64)}
	l.open = sync.OnceValues(func() (*ledger.Writer, error) {
		w, err := ledger.Create(o.Dir, l.name, l.options.ID, ledger.Options{
			WriteFault: func() error { return m.Probe.Fail("checkpoint") },
			Damage:     func(stage int) bool { return m.Probe.Corrupt != nil && m.Probe.Corrupt(min(stage%batchStages, l.last)) },
		})
		l.writer.Store(w)
		return w, err
	})
	l.medium = disk{l}
	if o.Mirror != "" {
		l.medium = newMirrored(l)
	}
	return l
}

// StageNumber returns the number that one of the stages has in records.
func StageNumber(stages []kernels.Stage, i int) int {
	for _, s := range stages[:min(i+1, len(stages))] {
		i += s.Joins
	}
	return i
}

// Expect gives the ledger the stages of the job, before anything is recorded or loaded.
func (l *Ledger) Expect(stages []kernels.Stage) {
	if l == nil {
		return
	}
	l.last = StageNumber(stages, len(stages)-1)
	layout := ""
	for _, s := range stages {
		layout, l.costly = fmt.Sprint(layout, len(s.Steps), s.Out, s.OutPixel), l.costly || s.Grid() != nil
	}
	if l.costly { // the job's identity has neither the results of the trial calls nor the stages that depend on them
		l.Distinguish(layout)
	}
}

// Distinguish hides the records of attempts that differ in a fact which the job's identity lacks. It must be called before
// anything is recorded or loaded.
func (l *Ledger) Distinguish(fact string) {
	if l != nil {
		l.options.ID = sha256.Sum256(append(l.options.ID[:], fact...))
	}
}

// HandOver saves the records of the members that leave. All members call it.
func (l *Ledger) HandOver(ctx context.Context, g *group.Group) error {
	if l == nil || g.Leaving == 0 {
		return nil
	}
	defer l.member.Meter.Time(meter.Gather)()
	return l.medium.handOver(ctx, g)
}

// Status returns the size of this member's files, and why checkpoints have failed, or "". It may be called at any time.
func (l *Ledger) Status() (bytes int64, failure string) {
	if l == nil {
		return 0, ""
	}
	if w := l.writer.Load(); w != nil {
		bytes = w.Bytes() + l.items.bytes.Load()
	}
	if why := l.failure.Load(); why != nil {
		failure = *why
	}
	return bytes, failure
}

// Close closes the ledger's files.
func (l *Ledger) Close() {
	if l == nil {
		return
	}
	l.medium.close()
	defer l.pacer.Hold()()
	l.closed = true
	if w := l.writer.Load(); w != nil {
		l.recordAppended()
		_ = w.Close() // unsynced records may be lost
	}
	for _, s := range l.loaded.segments {
		s.Close()
	}
}
