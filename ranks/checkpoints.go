package ranks

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"sync"
	"sync/atomic"
	"time"

	"halorun/internal/storage/anywhere"
	"halorun/kernels"
	"halorun/ranks/checkpoint/ledger"
	"halorun/ranks/checkpoint/mirror"
)

// Checkpoint describes what a job records in the ledger, so that it need not be computed again.
type Checkpoint struct {
	Mode  string        `json:"mode"`  // one of the modes below
	Every time.Duration `json:"every"` // interval between syncs in mode CheckpointEvery
	Dir   string        `json:"dir"`   // the job's folder on this host
	ID    ledger.JobID  `json:"id"`
	Name  string        `json:"name"` // unique name of this attempt at the job
	// Prefix begins Name in all attempts, if Dir also has the segments of other pictures.
	Prefix string `json:"prefix,omitempty"`
	// Resume means that the job uses the results of earlier attempts.
	Resume bool `json:"resume"`

	// Mirror is the job's folder in a store, which gets a copy of Dir; "" if there is none.
	Mirror string         `json:"mirror,omitempty"`
	Store  anywhere.Store `json:"-"` // this process's way to a ledger at an address
}

// Modes of a Checkpoint.
const (
	CheckpointOff   = ""      // record nothing
	CheckpointAuto  = "auto"  // record only what is cheap, and nothing in the first seconds
	CheckpointEvery = "every" // record everything
	CheckpointAll   = "all"   // record everything; a tile is finished only when it is on the disk
)

const (
	// autoAfter is the age of a job at its first checkpoint in mode CheckpointAuto.
	autoAfter = 2 * time.Second
	// autoShare is the largest part of a lane's time for storing tiles in mode CheckpointAuto.
	autoShare = 0.02
	// storePace is the assumed time to store a byte, until it has been measured.
	storePace = 3 * time.Nanosecond
)

// checkpoints is a rank's part of the ledger. A nil pointer records nothing.
type checkpoints struct {
	Checkpoint
	name   string // prefix of the segments' names
	began  time.Time
	lanes  int
	last   int  // the last stage
	costly bool // the job runs user code, so even its first seconds are worth recording
	probe  Probe
	meter  *meter

	open    func() (*ledger.Writer, error) // opens the ledger before the first record
	writer  atomic.Pointer[ledger.Writer]  // nil until the ledger is open
	failed  atomic.Pointer[string]         // why recording has stopped
	stopped func(error)                    // gets the error in failed; may be nil
	lost    atomic.Pointer[error]          // why OUTPUT could not be synced

	spent, bytes atomic.Int64 // time (ns) and bytes of storing tiles

	items atomic.Int64 // bytes of the encoded blocks in the ledger

	pacer  *Pacer
	output atomic.Pointer[func() error] // as in the latest commit that had one
	urgent atomic.Bool                  // see Rank.Save
	closed bool                         // guarded by pacer.Hold

	mirror *mirror.Ledger  // nil without Mirror
	life   context.Context // of the mirror's uploads
	end    context.CancelFunc
}

// openCheckpoints prepares this rank's part of the ledger.
func (r *Rank) openCheckpoints() {
	c := r.job.Checkpoint
	if r.checkpoints != nil || c.Mode == CheckpointOff {
		return
	}
	b := &checkpoints{
		Checkpoint: c, name: fmt.Sprintf("%s-m%d", c.Name, r.world.Member()), began: r.began, lanes: r.job.lanes(), probe: r.probe,
		meter: r.meter, pacer: NewPacer(c.Mode, c.Every),
	}
	tell := r.job.CutOff
	b.stopped = func(err error) { r.cutOff.note(err, tell) }
	b.open = sync.OnceValues(func() (*ledger.Writer, error) {
		w, err := ledger.Create(c.Dir, b.name, b.ID, ledger.Options{
			WriteFault: func() error { return b.probe.fault("checkpoint") },
			Damage:     func(stage int) bool { return b.probe.corrupt(min(stage, b.last)) },
		})
		b.writer.Store(w)
		return w, err
	})
	if c.Mirror != "" {
		b.openMirror()
	}
	r.checkpoints = b
}

// Save writes this rank's checkpoints to the disk, and records all further tiles, whatever they cost. It
// may be called at any time.
func (r *Rank) Save() {
	r.mu.Lock()
	b, inBlocks := r.checkpoints, r.pyramid != nil
	r.mu.Unlock()
	if b == nil {
		return
	}
	b.urgent.Store(true)
	defer b.pacer.Hold()()
	if inBlocks && !b.closed {
		r.saveItems(true)
	}
	if b.writer.Load() == nil || b.closed {
		return
	}
	b.sync(b.latestOutput())
}

func (b *checkpoints) latestOutput() func() error {
	if latest := b.output.Load(); latest != nil {
		return *latest
	}
	return nil
}

// thrifty reports whether only cheap checkpoints are recorded.
func (b *checkpoints) thrifty() bool { return b.Mode == CheckpointAuto && !b.urgent.Load() }

// inactive reports whether nothing should be recorded now.
func (b *checkpoints) inactive() bool {
	return b == nil || b.failed.Load() != nil || b.thrifty() && !b.costly && time.Since(b.began) < autoAfter
}

// stop ends recording. The job continues.
func (b *checkpoints) stop(err error) {
	text := fmt.Sprintf("checkpoint: %v", err)
	if b.failed.CompareAndSwap(nil, &text) && b.stopped != nil {
		b.stopped(err)
	}
}

// record calls write with the open ledger, and stops recording after an error.
func (b *checkpoints) record(write func(*ledger.Writer) error) {
	w, err := b.open()
	if err == nil {
		err = write(w)
	}
	if err != nil {
		b.stop(err)
	}
}

// inPlace records that a tile is in OUTPUT.
func (b *checkpoints) inPlace(stage int, tile kernels.Rows, rows [][]byte) {
	if b.inactive() {
		return
	}
	b.probe.at("checkpoint", stage)
	defer b.meter.time(checkpoint)()
	e := entry(stage, tile, rows)
	e.Sum = ledger.Sum(rows)
	b.record(func(w *ledger.Writer) error { return w.Add(e, nil) })
}

// store stores a tile in the ledger. In mode CheckpointAuto it does so only if that is cheap
// enough, or if always is set.
func (b *checkpoints) store(stage int, tile kernels.Rows, rows [][]byte, always bool) {
	if b.inactive() {
		return
	}
	n := int64(tile.Len() * len(rows[0]))
	if b.thrifty() && !always {
		pace := float64(storePace)
		if bytes := b.bytes.Load(); bytes > 0 {
			pace = float64(b.spent.Load()) / float64(bytes)
		}
		allowed := autoShare * float64(time.Since(b.began)) * float64(b.lanes)
		if float64(b.spent.Load())+pace*float64(n) > allowed {
			return
		}
	}
	b.probe.at("checkpoint", min(stage, b.last))
	began := time.Now()
	e := entry(stage, tile, rows)
	b.record(func(w *ledger.Writer) error { return w.Add(e, rows) })
	took := time.Since(began)
	b.spent.Add(int64(took))
	b.bytes.Add(n)
	b.meter.add(checkpoint, took)
}

func entry(stage int, tile kernels.Rows, rows [][]byte) ledger.Entry {
	return ledger.Entry{Stage: stage, Lo: tile.Lo, Hi: tile.Hi, RowBytes: len(rows[0])}
}

// commit makes the records durable if a sync is due. output syncs OUTPUT first; it may be nil. Only
// in mode CheckpointAll does commit wait for the sync.
func (b *checkpoints) commit(output func() error) {
	if b.inactive() {
		return
	}
	if output != nil {
		b.output.Store(&output)
	}
	if b.Mode == CheckpointAll {
		defer b.meter.time(checkpoint)()
		b.sync(output)
		return
	}
	b.pacer.Go(func() { b.sync(output) })
}

func (b *checkpoints) sync(output func() error) {
	if output != nil {
		// After ErrClosed, OUTPUT is already complete.
		if err := output(); err != nil && !errors.Is(err, fs.ErrClosed) {
			b.lost.Store(&err)
			return
		}
	}
	if b.mirror != nil {
		b.push()
	} else {
		b.record((*ledger.Writer).Sync)
	}
}

// outputErr returns the error of a failed sync of OUTPUT in an earlier commit. The kernel reports
// such an error only once.
func (b *checkpoints) outputErr() error {
	if b == nil {
		return nil
	}
	if err := b.lost.Load(); err != nil {
		return *err
	}
	return nil
}

// finalOutputErr waits for a running commit and then returns outputErr.
func (b *checkpoints) finalOutputErr() error {
	if b == nil {
		return nil
	}
	defer b.pacer.Hold()()
	return b.outputErr()
}

// close closes the ledger's files.
func (b *checkpoints) close() {
	if b == nil {
		return
	}
	b.endMirror()
	defer b.pacer.Hold()()
	b.closed = true
	if w := b.writer.Load(); w != nil {
		_ = w.Close() // unsynced records may be lost
	}
}
