package checkpoint

import (
	"bytes"
	"fmt"
	"slices"
	"syscall"
	"testing"
	"testing/synctest"
	"time"
)

func appendedRows(l *Ledger) (rows []int) {
	for _, a := range l.Appended() {
		rows = append(rows, a.Row)
	}
	slices.Sort(rows)
	return rows
}

func TestAppendedRowsCountOnlyIfTheDraftHasThem(t *testing.T) {
	l, encoded := start(t, Options{Mode: Auto}, 0), []byte("rows\x00note")
	l.Append(3, encoded, len("note"))
	clear(encoded) // the writer uses its buffer again
	l.Save()
	all := resume(t, l).Appended()
	if len(all) != 1 {
		t.Fatalf("the records are %+v", all)
	}
	a, draft := all[0], []byte("..rows\x00")
	expect(t, "whole", string(a.In(bytes.NewReader(draft), 2)), "rows\x00note")
	expect(t, "at another offset", a.In(bytes.NewReader(draft), 1), nil)
	for i := 2; i < len(draft); i++ {
		expect(t, fmt.Sprint("cut at ", i), a.In(bytes.NewReader(draft[:i]), 2), nil)
		draft[i] ^= 1
		expect(t, fmt.Sprint("changed at ", i), a.In(bytes.NewReader(draft), 2), nil)
		draft[i] ^= 1
	}
	a.Note[0] ^= 1
	expect(t, "with another note", a.In(bytes.NewReader(draft), 2), nil)
}

func TestAppendedRowsAreRecordedWithoutGaps(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := start(t, Options{Mode: Auto}, 0)
		for row, step := range []struct {
			after    time.Duration
			recorded []int
		}{
			{0, nil}, {autoAfter, []int{0, 1}}, {0, []int{0, 1}}, {appendEvery, []int{0, 1, 2, 3}}, {0, []int{0, 1, 2, 3}},
		} {
			pass(step.after)
			l.Append(row, []byte("rows"), 0)
			expect(t, fmt.Sprint("after row ", row), appendedRows(resume(t, l)), step.recorded)
		}
		l.Close()
		expect(t, "after Close", appendedRows(resume(t, l)), []int{0, 1, 2, 3, 4})
		damage(t, l.options.Dir, `"Row":4`)
		expect(t, "after damage", appendedRows(resume(t, l)), []int{0, 1, 2, 3})
	})
}

func TestOnlyModeAutoTrustsTheDraft(t *testing.T) {
	for mode, trusts := range map[string]bool{Auto: true, Every: false, All: false} {
		l := start(t, Options{Mode: mode, Eager: true}, 0)
		expect(t, mode+" trusts", l.TrustsDraft(), trusts)
		l.Append(0, []byte("rows"), 0)
		expect(t, mode+" records", sizeOf(l) > 0, trusts)
		l.Save()
		expect(t, mode+" trusts after Save", l.TrustsDraft(), false)
	}
}

func TestNothingIsAppendedAfterAFailure(t *testing.T) {
	l := start(t, Options{Mode: Auto}, 0)
	l.stop(syscall.ENOSPC)
	l.Append(0, []byte("rows"), 0)
	l.AppendFiles(Appended{Row: 1})
	l.Save()
	expect(t, "bytes", sizeOf(l), 0)
}
