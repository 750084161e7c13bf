package history

import (
	"errors"
	"path/filepath"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"halorun/internal/testutil/testsample"
	"halorun/launcher/observe"
)

func TestReadOnlyDisk(t *testing.T) {
	for _, name := range []string{"closed", "open"} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			if err := unix.Mount("halorun-test", dir, "tmpfs", 0, ""); err != nil {
				testsample.Skip(t, "cannot mount a file system: ", err)
			}
			t.Cleanup(func() {
				if err := unix.Unmount(dir, unix.MNT_DETACH); err != nil {
					t.Error(err)
				}
			})
			target := Target{kind: "sqlite", path: filepath.Join(dir, "h.db")}
			s := opened(t, target)
			readable(t, s, func() Target {
				if name == "closed" {
					s.Close()
					// like a database after a power failure
				} else if err := copyFiles(dir); err != nil {
					t.Fatal(err)
				}
				s.Close()
				if name == "open" {
					target.path = filepath.Join(dir, "copy", "h.db")
				}
				if err := unix.Mount("halorun-test", dir, "tmpfs", unix.MS_REMOUNT|unix.MS_RDONLY, ""); err != nil {
					t.Fatal(err)
				}
				return target
			})
		})
	}
}

func TestReadOnlySeesChanges(t *testing.T) {
	for _, journal := range []string{"WAL", "TRUNCATE"} {
		target, view := fileIn(t, "h.db"), t.TempDir()
		write := func(state string) {
			s := opened(t, target).(*sqlStore)
			_, err := s.db.Exec("PRAGMA journal_mode = " + journal)
			live, silent := attempt("r", "r", 0, state), attempt("s", "s", 0, observe.Alive()[0])
			live.Seen, silent.Seen = time.Now(), time.Now().Add(-time.Hour)
			if err := errors.Join(err, s.Add(t.Context(), Update{live, nil}), s.Add(t.Context(), Update{silent, nil}), s.Close()); err != nil {
				t.Fatal(err)
			}
		}
		write(observe.Alive()[0])
		if err := unix.Mount(filepath.Dir(target.path), view, "", unix.MS_BIND, ""); err != nil {
			testsample.Skip(t, "cannot mount a file system: ", err)
		}
		t.Cleanup(func() { _ = unix.Unmount(view, unix.MNT_DETACH) })
		if err := unix.Mount("", view, "", unix.MS_BIND|unix.MS_REMOUNT|unix.MS_RDONLY, ""); err != nil {
			t.Fatal(err)
		}
		err := Use(t.Context(), Target{kind: "sqlite", path: filepath.Join(view, "h.db")}, func(text string) { t.Error(text) }, func(h *History) error {
			if got, err := h.Attempts(t.Context(), Query{States: []string{Killed}}); err != nil || len(got) != 1 || got[0].Run != "s" {
				t.Errorf("%s: killed: %s, %v", journal, texted(got), err)
			}
			for _, running := range []bool{true, false} {
				if got, err := h.Attempts(t.Context(), Query{IDs: []string{"r"}}); err != nil || len(got) != 1 || got[0].Running() != running {
					t.Errorf("%s: %s, %v; want running: %v", journal, texted(got), err, running)
				}
				write(observe.Done)
				if err := h.Refresh(t.Context()); err != nil {
					return err
				}
			}
			return nil
		})
		if err != nil {
			t.Error(journal, err)
		}
	}
}
