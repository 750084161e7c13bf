package checkpoint

import (
	"testing"
	"time"

	"halorun/kernels"
	"halorun/ranks/meter"
)

// Save ends the thrift of mode Auto, and syncs OUTPUT at once.
func TestSave(t *testing.T) {
	l := Open(Options{Mode: Auto, Dir: t.TempDir(), Name: "a"}, Member{Threads: 1, Began: time.Now().Add(time.Hour), Meter: new(meter.Meter)})
	l.pacer = NewPacer(Every, time.Hour)
	syncs := 0
	records := func() bool {
		before, _ := l.Status()
		l.Keep(0, kernels.Rows{Hi: 1}, [][]byte{{1}}, false)
		l.Commit(func() error { syncs++; return nil })
		after, _ := l.Status()
		return after > before
	}
	if records() {
		t.Error("a young job records a tile")
	}
	l.Save()
	if !records() || syncs != 0 {
		t.Errorf("no record after Save, or %d syncs", syncs)
	}
	l.Save()
	l.Close()
	l.Save()
	if _, failure := l.Status(); syncs != 1 || failure != "" {
		t.Errorf("%d syncs, error %q", syncs, failure)
	}
}
