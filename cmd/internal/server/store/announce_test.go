package store

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"
)

// TestStandbys checks that a server sees the standbys that wait, and only those.
func TestStandbys(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir := t.TempDir()
		s, err := Open(dir)
		if err != nil {
			t.Fatal(err)
		}
		old := filepath.Join(dir, standbyPrefix+"old") // of a standby that was killed
		if err := os.WriteFile(old, []byte(`{"host":"a","pid":1}`), 0o600); err != nil {
			t.Fatal(err)
		}
		if err := os.Chtimes(old, time.Time{}, time.Now().Add(-2*silentTime)); err != nil {
			t.Fatal(err)
		}
		if all := s.Standbys(); len(all) != 0 {
			t.Errorf("before a standby waits: %+v", all)
		}
		if _, err := os.Stat(old); err == nil {
			t.Error("the file of a killed standby is still there")
		}

		first, stopFirst := context.WithCancel(t.Context())
		taken := make(chan *Store, 2)
		for _, ctx := range []context.Context{first, t.Context()} {
			go func() {
				next, _ := Wait(ctx, dir, silentTime)
				taken <- next
			}()
		}
		for began := time.Now(); time.Since(began) < 3*silentTime; time.Sleep(silentTime / 5) { // in the time of synctest
			if err := s.Beat(); err != nil {
				t.Fatal(err)
			}
			synctest.Wait()
			all := s.Standbys()
			if len(all) != 2 || all[0].PID != os.Getpid() || all[0].Host == "" || !all[0].Since.Equal(began) {
				t.Errorf("after %v: %+v", time.Since(began), all)
			}
		}
		stopFirst()
		if next := <-taken; next != nil || len(s.Standbys()) != 1 {
			t.Errorf("after one has ended: %+v", s.Standbys())
		}
		s.Close()
		next := <-taken
		if next == nil {
			t.Fatal("the second standby has not taken over")
		}
		if left, err := filepath.Glob(filepath.Join(dir, standbyPrefix+"*")); err != nil || len(left) > 0 {
			t.Errorf("after the takeover: %v, %v", left, err)
		}
		next.Close()
	})
}

func TestOnlyLivingStandbysAreListed(t *testing.T) {
	s := opened(t, t.TempDir())
	must(t, os.Mkdir(filepath.Join(s.dir, standbyPrefix+"folder"), 0o700))
	starting := filepath.Join(s.dir, standbyPrefix+"starting") // it has not locked its file yet
	must(t, os.WriteFile(starting, []byte("{}"), 0o600))
	other := filepath.Join(s.dir, "notes")
	must(t, errors.Join(os.WriteFile(other, nil, 0o600), os.Chtimes(other, time.Time{}, time.Unix(1, 0))))
	a := announcement{dir: s.dir}
	defer a.end()
	want := func(when string, n int) {
		t.Helper()
		if all := s.Standbys(); len(all) != n {
			t.Errorf("%s: %+v", when, all)
		}
	}
	keep := func() {
		a.touched = time.Time{}
		a.keep()
	}

	keep()
	want("at first", 1)
	must(t, os.Chtimes(a.file.Name(), time.Time{}, time.Now().Add(-2*silentTime)))
	want("when it is silent", 0)
	must(t, os.Remove(a.file.Name()))
	keep()
	keep()
	want("after its file was removed", 1)
	must(t, a.file.Truncate(1))
	want("with a damaged file", 0)
	for _, path := range []string{starting, other} {
		if _, err := os.Stat(path); err != nil {
			t.Error(err)
		}
	}

	nowhere := announcement{dir: other}
	nowhere.keep() // a standby goes on without its file
}
