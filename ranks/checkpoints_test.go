package ranks

import (
	"testing"
	"time"

	"halorun/kernels"
	"halorun/ranks/checkpoint/ledger"
)

// Save ends the thrift of mode CheckpointAuto, and syncs OUTPUT at once.
func TestSave(t *testing.T) {
	b := &checkpoints{
		Checkpoint: Checkpoint{Mode: CheckpointAuto}, began: time.Now().Add(time.Hour), lanes: 1,
		meter: new(meter), pacer: NewPacer(CheckpointEvery, time.Hour),
	}
	w, err := ledger.Create(t.TempDir(), "m0", ledger.JobID{}, ledger.Options{})
	if err != nil {
		t.Fatal(err)
	}
	b.open = func() (*ledger.Writer, error) { return w, nil }
	b.writer.Store(w)
	r, syncs := &Rank{checkpoints: b}, 0
	records := func() bool {
		before := w.Bytes()
		b.store(0, kernels.Rows{Hi: 1}, [][]byte{{1}}, false)
		b.commit(func() error { syncs++; return nil })
		return w.Bytes() > before
	}
	if records() {
		t.Error("a young job records a tile")
	}
	r.Save()
	if !records() || syncs != 0 {
		t.Errorf("no record after Save, or %d syncs", syncs)
	}
	r.Save()
	b.close()
	r.Save()
	if syncs != 1 || b.failed.Load() != nil {
		t.Errorf("%d syncs, error %v", syncs, b.failed.Load())
	}
}
