package checkpoint

import (
	"errors"
	"fmt"
	"io/fs"
	"time"

	"halorun/kernels"
	"halorun/ranks/checkpoint/ledger"
	"halorun/ranks/meter"
)

const (
	// autoAfter is the age of a job at its first checkpoint in mode Auto.
	autoAfter = 2 * time.Second
	// autoShare is the largest part of a thread's time for storing tiles in mode Auto.
	autoShare = 0.02
	// storePace is the assumed time to store a byte, until it has been measured.
	storePace = 3 * time.Nanosecond
)

func (l *Ledger) latestOutput() func() error {
	if latest := l.output.Load(); latest != nil {
		return *latest
	}
	return nil
}

// onlyCheap reports whether only cheap checkpoints are recorded.
func (l *Ledger) onlyCheap() bool { return l.options.Mode == Auto && !l.urgent.Load() }

// Active reports whether anything should be recorded now.
func (l *Ledger) Active() bool {
	if l == nil || l.stopped.Load() {
		return false
	}
	return !l.onlyCheap() || l.costly || l.options.Eager || time.Since(l.member.Began) >= autoAfter
}

// stop ends recording. The job continues.
func (l *Ledger) stop(err error) {
	if !l.stopped.Swap(true) {
		l.report(err)
	}
}

// report keeps an error for Status, unless an earlier one is there.
func (l *Ledger) report(err error) {
	l.failure.CompareAndSwap(nil, new(fmt.Sprintf("checkpoint: %v", err)))
	if l.member.Failed != nil && l.options.Mirror != "" {
		l.member.Failed(err)
	}
}

// record calls write with the open ledger, and stops recording after an error.
func (l *Ledger) record(write func(*ledger.Writer) error) {
	w, err := l.open()
	if err == nil {
		err = write(w)
	}
	if err != nil {
		l.stop(err)
	}
}

// Skip counts a finished tile that gets no record.
func (l *Ledger) Skip(tile kernels.Rows) {
	if l != nil {
		l.skipped.Add(int64(tile.Len()))
	}
}

// Skipped returns the rows of these tiles. It may be called at any time.
func (l *Ledger) Skipped() int64 {
	if l == nil {
		return 0
	}
	return l.skipped.Load()
}

// InPlace records that a tile is in OUTPUT.
func (l *Ledger) InPlace(stage int, tile kernels.Rows, rows [][]byte) {
	if !l.Active() {
		l.Skip(tile)
		return
	}
	l.member.Probe.Step("checkpoint", stage)
	defer l.member.Meter.Time(meter.Checkpoint)()
	e := entry(stage, tile, rows)
	e.Sum = ledger.Sum(rows)
	l.record(func(w *ledger.Writer) error { return w.Add(e, nil) })
}

// Keep stores a tile in the ledger. In mode Auto it does so only if that is cheap enough, or if always is set.
func (l *Ledger) Keep(stage int, tile kernels.Rows, rows [][]byte, always bool) {
	if !l.Active() {
		l.Skip(tile)
		return
	}
	n := int64(tile.Len() * len(rows[0]))
	if l.onlyCheap() && !always {
		pace := float64(storePace)
		if bytes := l.bytes.Load(); bytes > 0 {
			pace = float64(l.spent.Load()) / float64(bytes)
		}
		allowed := autoShare * float64(time.Since(l.member.Began)) * float64(l.member.Threads)
		if float64(l.spent.Load())+pace*float64(n) > allowed {
			l.Skip(tile)
			return
		}
	}
	l.store(stage, tile, rows)
}

// store stores a tile, and returns its place.
func (l *Ledger) store(stage int, tile kernels.Rows, rows [][]byte) (place ledger.Place) {
	l.member.Probe.Step("checkpoint", min(stage%batchStages, l.last))
	began := time.Now()
	l.record(func(w *ledger.Writer) (err error) {
		place, err = w.Store(entry(stage, tile, rows), rows)
		return err
	})
	took := time.Since(began)
	l.spent.Add(int64(took))
	l.bytes.Add(int64(tile.Len() * len(rows[0])))
	l.member.Meter.Add(meter.Checkpoint, took)
	return place
}

func entry(stage int, tile kernels.Rows, rows [][]byte) ledger.Entry {
	return ledger.Entry{Stage: stage, Lo: tile.Lo, Hi: tile.Hi, RowBytes: len(rows[0])}
}

// Commit makes the records durable if a sync is due. output syncs OUTPUT first; it may be nil. Only
// in mode All does Commit wait for the sync.
func (l *Ledger) Commit(output func() error) {
	if !l.Active() {
		return
	}
	if output != nil {
		l.output.Store(&output)
	}
	if l.options.Mode == All {
		defer l.member.Meter.Time(meter.Checkpoint)()
		l.sync(output)
		return
	}
	l.pacer.Go(func() { l.sync(output) })
}

// OutputErr returns the error of a failed sync of OUTPUT in an earlier commit. The kernel reports
// such an error only once.
func (l *Ledger) OutputErr() error {
	if l == nil {
		return nil
	}
	if err := l.lost.Load(); err != nil {
		return *err
	}
	return nil
}

// FinalOutputErr waits for a running commit and then returns OutputErr.
func (l *Ledger) FinalOutputErr() error {
	if l == nil {
		return nil
	}
	defer l.pacer.Hold()()
	return l.OutputErr()
}

func (l *Ledger) sync(output func() error) {
	obsolete := l.batches.takeObsolete()
	if output != nil {
		// After ErrClosed, OUTPUT is already complete.
		if err := output(); err != nil && !errors.Is(err, fs.ErrClosed) {
			l.lost.Store(&err)
			return
		}
	}
	l.medium.sync()
	for _, place := range obsolete {
		place.Discard()
	}
}

// Save writes the records to the disk, and records all further tiles, whatever they cost. It may be called at any
// time.
func (l *Ledger) Save() {
	if l == nil {
		return
	}
	l.urgent.Store(true)
	defer l.pacer.Hold()()
	if l.closed {
		return
	}
	l.SaveItems(true)
	l.recordAppended()
	if l.writer.Load() != nil {
		l.sync(l.latestOutput())
	}
}
