package history

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"halorun/launcher/observe"
)

func opened(t testing.TB, target Target) Store {
	t.Helper()
	s, err := Open(context.Background(), target, func(text string) { t.Error(text) })
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { s.Close() })
	return s
}

func TestSQLite(t *testing.T) {
	t.Parallel()
	target, err := ParseTarget("sqlite:" + filepath.Join(t.TempDir(), "a?b#c%20d é.db"))
	if err != nil {
		t.Fatal(err)
	}
	laws(t, func(t testing.TB) Store { return opened(t, target) })
	firstUse(t, fileIn(t, "x"))
}

func fileIn(t testing.TB, name string) Target {
	return Target{kind: "sqlite", path: filepath.Join(t.TempDir(), name), own: true}
}

// firstUse tests that many processes can create the database at the same time and write to it.
func firstUse(t *testing.T, target Target) {
	t.Run("first use", func(t *testing.T) {
		const n = 8
		var all sync.WaitGroup
		for i := range n {
			all.Go(func() {
				s, err := Open(context.Background(), target, func(text string) { t.Error(text) })
				if err != nil {
					t.Error(err)
					return
				}
				defer s.Close()
				run := fmt.Sprintf("first%d", i)
				if err := s.Add(context.Background(), Update{attempt(run, run, i, observe.Done), []Entry{{Seq: 1, Time: begin, Text: "x"}}}); err != nil {
					t.Error(err)
				}
			})
		}
		all.Wait()
		s := opened(t, target)
		got, err := s.Attempts(context.Background(), Query{})
		if err != nil || len(got) != n {
			t.Errorf("%d attempts, %v", len(got), err)
		}
	})
}

// A database of a newer program is left unchanged.
func TestNewerSQLite(t *testing.T) {
	target := fileIn(t, "h.db")
	s := opened(t, target).(*sqlStore)
	if _, err := s.db.Exec("PRAGMA user_version = 7"); err != nil {
		t.Fatal(err)
	}
	s.Close()
	_, err := Open(context.Background(), target, nil)
	if !isNewer(err) || !strings.Contains(err.Error(), target.path) {
		t.Error(err)
	}
}

// Files are private for every umask.
func TestPrivate(t *testing.T) {
	target := fileIn(t, "new/h.db")
	s := opened(t, target)
	if err := s.Add(context.Background(), Update{attempt("a", "a", 0, observe.Done), nil}); err != nil {
		t.Fatal(err)
	}
	n := 0
	for _, end := range []string{"", "-wal", "-shm"} {
		st, err := os.Stat(target.path + end)
		if errors.Is(err, fs.ErrNotExist) {
			continue
		}
		n++
		if err != nil || st.Mode().Perm() != 0o600 {
			t.Errorf("%v, %v", st.Mode(), err)
		}
	}
	if n == 0 {
		t.Error("no files found")
	}
	if st, err := os.Stat(filepath.Dir(target.path)); err != nil || st.Mode().Perm() != 0o700 {
		t.Errorf("%v, %v", st, err)
	}
}

// damage creates a database with the given damage.
func damage(t *testing.T, target Target, how string) {
	t.Helper()
	if how == "garbage" {
		if err := os.WriteFile(target.path, []byte(strings.Repeat("this is no database ", 500)), 0o600); err != nil {
			t.Fatal(err)
		}
		return
	}
	s := opened(t, target)
	for i := range 200 {
		run := fmt.Sprintf("run%d", i)
		if err := s.Add(context.Background(), Update{attempt(run, run, i, observe.Done), []Entry{{Seq: 1, Text: strings.Repeat("x", 500)}}}); err != nil {
			t.Fatal(err)
		}
	}
	s.Close()
	b, err := os.ReadFile(target.path)
	if err != nil {
		t.Fatal(err)
	}
	switch how {
	case "pages": // all pages except the first
		for i := 4096; i < len(b); i++ {
			b[i] = 0xa5
		}
	case "cut":
		b = b[:len(b)/2]
	}
	if err := os.WriteFile(target.path, b, 0o600); err != nil {
		t.Fatal(err)
	}
}

// A damaged database is moved away once, and replaced by a new one.
func TestDamaged(t *testing.T) {
	t.Setenv("XDG_STATE_HOME", t.TempDir())
	for _, how := range []string{"garbage", "pages", "cut"} {
		t.Run(how, func(t *testing.T) {
			target := fileIn(t, "h.db")
			damage(t, target, how)
			var warnings []string
			for range 2 {
				err := Use(context.Background(), target, func(text string) { warnings = append(warnings, text) }, func(h *History) error {
					_, err := h.Attempts(context.Background(), Query{Text: "x"})
					if err == nil {
						err = h.Add(context.Background(), Update{attempt("a", "a", 0, observe.Done), nil})
					}
					return err
				})
				if err != nil {
					t.Fatal(err)
				}
			}
			aside, _ := filepath.Glob(target.path + ".damaged-*")
			if len(warnings) != 1 || len(aside) == 0 || !strings.Contains(warnings[0], aside[0]) {
				t.Errorf("%q, %q", warnings, aside)
			}
			got, err := opened(t, target).Attempts(context.Background(), Query{})
			if err != nil || len(got) != 1 {
				t.Errorf("%d attempts, %v", len(got), err)
			}
		})
	}
}

// Databases of other programs are left unchanged.
func TestForeignFile(t *testing.T) {
	dir := t.TempDir()
	image, other := filepath.Join(dir, "a.png"), filepath.Join(dir, "other.db")
	if err := os.WriteFile(image, []byte(strings.Repeat("picture", 100)), 0o600); err != nil {
		t.Fatal(err)
	}
	db, err := sql.Open("sqlite", other)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := db.Exec("CREATE TABLE t (x)"); err != nil {
		t.Fatal(err)
	}
	db.Close()
	for _, path := range []string{image, other} {
		before, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		target, err := ParseTarget(path)
		if err != nil {
			t.Fatal(err)
		}
		if _, err := Open(context.Background(), target, func(text string) { t.Error(text) }); !errors.Is(err, ErrForeign) {
			t.Error(err)
		}
		after, err := os.ReadFile(path)
		if err != nil || string(after) != string(before) {
			t.Errorf("%s has changed, %v", path, err)
		}
	}
}

// Pruning frees the space of the oldest jobs and keeps running ones.
func TestPrune(t *testing.T) {
	ctx := context.Background()
	for _, c := range []struct {
		limits Limits
		left   string
	}{
		{Limits{Jobs: 3}, "j5 j4 j0 j0"},
		{Limits{Jobs: -1}, "j4"},
		{Limits{Age: 3500 * time.Millisecond}, "j5 j4 j3 j0 j0"},
		{Limits{Age: time.Hour, Jobs: 100, Bytes: 1 << 40}, "j5 j4 j3 j2 j1 j0 j0"},
		{Limits{Bytes: 1}, "j4"},
	} {
		target := fileIn(t, "h.db")
		s := opened(t, target)
		for i := range 6 {
			a := attempt(fmt.Sprintf("j%d", i), fmt.Sprintf("j%d", i), i, observe.Done)
			if i == 4 {
				a = attempt("j4", "j4", i, observe.Running)
			}
			if err := s.Add(ctx, Update{a, []Entry{{Seq: 1, Text: strings.Repeat("x", 100)}}}); err != nil {
				t.Fatal(err)
			}
		}
		// makes j0 newer than others
		if err := s.Add(ctx, Update{attempt("again", "j0", 4, observe.Failed), nil}); err != nil {
			t.Fatal(err)
		}
		h := &History{Store: s, target: target}
		p, err := h.Prune(ctx, c.limits, begin.Add(7*time.Second))
		if err != nil {
			t.Fatal(err)
		}
		all, err := s.Attempts(ctx, Query{})
		if err != nil {
			t.Fatal(err)
		}
		var left []string
		for _, a := range all {
			left = append(left, a.Job)
		}
		slices.SortFunc(left, func(a, b string) int { return strings.Compare(b, a) })
		got := strings.Join(left, " ")
		if got != c.left || p.Removed+p.Left != 6 {
			t.Errorf("%+v: left %s, want %s; %+v", c.limits, got, c.left, p)
		}
	}
}

// readable tests that a user without write permission can read the history, without a warning.
func readable(t *testing.T, s Store, forReader func() Target) {
	t.Helper()
	ctx := context.Background()
	if err := s.Add(ctx, Update{attempt("r1", "r1", 0, observe.Running), []Entry{{Seq: 1, Time: begin, Text: "x"}}}); err != nil {
		t.Fatal(err)
	}
	t.Setenv("XDG_STATE_HOME", t.TempDir())
	target := forReader()
	if err := Use(ctx, target, func(text string) { t.Error(text) }, func(h *History) error {
		all, err := h.Job(ctx, "r1")
		if err != nil || len(all) != 1 {
			t.Errorf("%v, %v", all, err)
		}
		if err := h.Remove(ctx, []string{"r1"}); !isForbidden(err) {
			t.Errorf("removed: %v", err)
		}
		return nil
	}); err != nil {
		t.Error(err)
	}
}

// copyFiles copies the files of a folder into its new subfolder "copy".
func copyFiles(dir string) error {
	if err := os.Mkdir(filepath.Join(dir, "copy"), 0o700); err != nil {
		return err
	}
	files, err := filepath.Glob(filepath.Join(dir, "h.db*"))
	for _, f := range files {
		b, readErr := os.ReadFile(f)
		err = errors.Join(err, readErr, os.WriteFile(filepath.Join(dir, "copy", filepath.Base(f)), b, 0o600))
	}
	return err
}

// Readers get the same answers while another process writes as afterwards.
func TestReadWhileLocked(t *testing.T) {
	t.Setenv("XDG_STATE_HOME", t.TempDir())
	target, warn := fileIn(t, "h.db"), func(text string) { t.Error(text) }
	s := opened(t, target).(*sqlStore)
	if err := s.Add(t.Context(), Update{Attempt: attempt("first", "again", -1, observe.Failed)}, Update{Attempt: attempt("other", "other", 1, observe.Done)}); err != nil {
		t.Fatal(err)
	}
	shortJob(target, "again", warn)
	read := func() string {
		var answers []any
		if err := Use(t.Context(), target, warn, func(h *History) error {
			for _, q := range []Query{{}, {Latest: true}, {Limit: 2}, {Text: "HELLO"}, {Latest: true, States: []string{observe.Failed}}} {
				found, err := h.Attempts(t.Context(), q)
				answers = append(answers, found, err)
			}
			entries, err := h.Entries(t.Context(), "again", 0, 9)
			answers = append(answers, entries)
			return errors.Join(err, h.Refresh(t.Context()))
		}); err != nil {
			t.Fatal(err)
		}
		return texted(answers)
	}
	writer, err := s.db.Begin()
	if err != nil {
		t.Fatal(err)
	}
	locked := read()
	if err, free := writer.Rollback(), read(); err != nil || locked != free || !strings.Contains(free, "hello") {
		t.Errorf("%s\nwant %s, %v", locked, free, err)
	}
}
