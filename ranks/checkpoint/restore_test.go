package checkpoint

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"reflect"
	"testing"

	"halorun/internal/rowbuf"
	"halorun/internal/rowset"
	"halorun/kernels"
	"halorun/ranks/checkpoint/ledger"
	"halorun/ranks/meter"
)

// A rank offers tiles from the ledger only if they are intact and no member has them. It restores
// them completely or returns an error.
func TestLoadAndRestore(t *testing.T) {
	dir := t.TempDir()
	tile := func(lo, hi int) [][]byte {
		rows := rowbuf.New(hi-lo, 10)
		for i, row := range rows {
			for x := range row {
				row[x] = byte(100*x + 7*(lo+i))
			}
		}
		return rows
	}
	w, err := ledger.Create(dir, "a-m7", ledger.JobID{}, ledger.Options{Damage: func() func(int) bool {
		n := 0
		return func(int) bool { n++; return n == 4 }
	}()})
	if err != nil {
		t.Fatal(err)
	}
	for _, at := range []kernels.Rows{{Lo: 10, Hi: 15}, {Lo: 0, Hi: 5}, {Lo: 3, Hi: 8}, {Lo: 15, Hi: 20}, {Lo: 1, Hi: 2}} {
		if err := w.Add(ledger.Entry{Lo: at.Lo, Hi: at.Hi, RowBytes: 10}, tile(at.Lo, at.Hi)); err != nil {
			t.Fatal(err)
		}
	}
	if err := w.Close(); err != nil {
		t.Fatal(err)
	}
	l := Open(Options{Mode: All, Dir: dir, Name: "a"}, Member{Meter: new(meter.Meter)})
	defer l.Close()

	const segment = "a-m7.0001.seg"
	for _, c := range []struct {
		have rowset.Set
		want []kernels.Rows
	}{
		{nil, []kernels.Rows{{Lo: 10, Hi: 15}, {Lo: 0, Hi: 5}, {Lo: 3, Hi: 8}, {Lo: 1, Hi: 2}}},
		{rowset.Set{{Lo: 0, Hi: 7}, {Lo: 10, Hi: 20}}, []kernels.Rows{{Lo: 3, Hi: 8}}},
		{rowset.Set{{Lo: 5, Hi: 20}}, []kernels.Rows{{Lo: 0, Hi: 5}, {Lo: 3, Hi: 8}, {Lo: 1, Hi: 2}}},
	} {
		l.read([]string{segment, "none.seg"})
		if got := l.Offer(Wanted{Height: 20, RowBytes: 10, Have: c.have}); !reflect.DeepEqual(got, c.want) {
			t.Errorf("have %v: %v is restored; want %v", c.have, got, c.want)
		}
	}
	for _, want := range []kernels.Rows{{Lo: 0, Hi: 5}, {Lo: 2, Hi: 4}, {Lo: 4, Hi: 5}, {Lo: 4, Hi: 8}, {Lo: 1, Hi: 2}, {Lo: 1, Hi: 3}} {
		rows, err := l.Restore(0, want)
		if err != nil || !reflect.DeepEqual(bytes.Join(rows, nil), bytes.Join(tile(want.Lo, want.Hi), nil)) {
			t.Errorf("rows %v: %v, %v", want, rows, err)
		}
	}
	for _, want := range []kernels.Rows{{Lo: 2, Hi: 9}, {Lo: 15, Hi: 16}, {Lo: 19, Hi: 20}} {
		if _, err := l.Restore(0, want); !errors.Is(err, ErrNotRestored) {
			t.Errorf("rows %v: %v", want, err)
		}
	}
	if err := os.Truncate(filepath.Join(dir, segment), 0); err != nil {
		t.Fatal(err)
	}
	if _, err := l.Restore(0, kernels.Rows{Lo: 0, Hi: 5}); !errors.Is(err, ErrNotRestored) {
		t.Errorf("segment damaged after it was read: %v", err)
	}
}
