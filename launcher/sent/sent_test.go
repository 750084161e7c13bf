package sent

import (
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"halorun/internal/platform"
	"halorun/internal/testutil/testfacts"
	"halorun/internal/testutil/testsample"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// write creates files, each with its own name as content.
func write(t *testing.T, names ...string) {
	t.Helper()
	for _, name := range names {
		must(t, os.MkdirAll(filepath.Dir(name), 0o777))
		must(t, os.WriteFile(name, []byte(name), 0o644))
	}
}

// project enters a new working directory, through a link. It also chooses an empty cache.
func project(t *testing.T, names ...string) {
	top := t.TempDir()
	t.Setenv("XDG_CACHE_HOME", t.TempDir())
	t.Setenv("TMPDIR", t.TempDir())
	must(t, os.MkdirAll(top+"/real/work", 0o777))
	must(t, os.Symlink("real/work", top+"/link"))
	t.Chdir(top + "/link")
	write(t, names...)
}

func scanned(t *testing.T, paths ...string) *Set {
	t.Helper()
	s, err := Scan(t.Context(), paths, []string{"pkg/in.tif"}, nil)
	must(t, err)
	return s
}

// copied returns a Copy as on a host that does not see the files, and what it has received.
func copied(t *testing.T, s *Set, serve func(io.ReadWriter) error) (*Copy, int64, error) {
	t.Helper()
	foreign := *s
	foreign.Inode++
	c := NewCopy(t.Context(), &foreign)
	t.Cleanup(c.Close)
	must(t, c.Prepare(false))
	received, err := c.Receive(func() (io.ReadWriteCloser, error) {
		ours, theirs := net.Pipe()
		go func() {
			defer theirs.Close()
			_ = serve(theirs) // the receiver fails, too
		}()
		return ours, nil
	})
	return c, received, err
}

func content(path string) string {
	b, _ := os.ReadFile(path)
	return string(b)
}

func TestCopyEqualsOriginals(t *testing.T) {
	sent := []string{"helper.py", "pkg/__init__.py", "pkg/sub/a b.py", "pkg.txt", "models/w.pt", "../lib/far.py", "run"}
	left := []string{"pkg/__pycache__/a.pyc", "pkg/.git/HEAD", "pkg/in.tif", "pkg/.out.tif.halorun-01234567"}
	project(t, slices.Concat(sent, left, []string{"own.txt", "models/own.txt"})...)
	must(t, errors.Join(os.Chmod("run", 0o755), os.Symlink("../run", "pkg/linked"), os.Symlink("nothing", "pkg/broken"), syscall.Mkfifo("pkg/fifo", 0o600)))
	s := scanned(t, "helper.py", "pkg", "./pkg/sub/", "pkg.txt", "models/w.pt", "../lib", "run")
	first, _, err := copied(t, s, s.Serve)
	must(t, err)

	// The second host gets them from the first, and has stale files at the same paths.
	for _, name := range sent {
		must(t, os.WriteFile(name, []byte("stale"), 0o644))
	}
	write(t, "pkg/stale.py")
	t.Setenv("XDG_CACHE_HOME", "/proc/read-only")
	c, _, err := copied(t, s, first.Serve)
	must(t, err)
	dir := c.root + c.Dir + "/"
	for _, name := range append(sent, "own.txt", "models/own.txt") {
		if got := content(dir + name); got != name {
			t.Errorf("%s has %q", name, got)
		}
	}
	for _, name := range append(left, "pkg/stale.py", "pkg/broken", "pkg/fifo") {
		if _, err := os.Lstat(dir + name); err == nil {
			t.Errorf("%s is there", name)
		}
	}
	if info, err := os.Lstat(dir + "pkg/linked"); err != nil || info.Mode() != 0o500 {
		t.Errorf("a link to a program: %v, %v", info, err)
	}
	if content(c.named+"/lib/far.py") != "../lib/far.py" || content(c.named+"/models/w.pt") != "models/w.pt" {
		t.Errorf("%s lacks files", FolderVariable)
	}
	above := filepath.Dir(s.Dir)
	if got, want := s.Imports(), []string{above + "/lib", above, s.Dir, s.Dir + "/pkg/sub", s.Dir + "/pkg"}; !slices.Equal(got, want) {
		t.Errorf("imports %q, want %q", got, want)
	}
}

func TestOnlyLackingContentTravels(t *testing.T) {
	project(t, "m/small", "m/other")
	must(t, os.WriteFile("m/large", make([]byte, smallFile+1), 0o644))
	must(t, os.Symlink("large", "m/twin"))
	job := func(why string, want int64) *Copy {
		t.Helper()
		s := scanned(t, "m")
		c, received, err := copied(t, s, s.Serve)
		if err != nil || received != want {
			t.Fatalf("%s: %d bytes, want %d; %v", why, received, want, err)
		}
		return c
	}
	job("first", smallFile+1+14).Close()
	job("second", 0).Close()
	must(t, os.WriteFile("m/small", []byte("new"), 0o644))
	c := job("one change", 3)
	for _, f := range c.Files {
		must(t, errors.Join(os.Chmod(c.root+f.Path, 0o600), os.WriteFile(c.root+f.Path, []byte(strings.Repeat("x", int(f.Size))), 0), os.Chmod(c.root+f.Path, 0o400)))
	}
	c.Close()
	c = job("damaged", smallFile+1+10)
	prune(c.folder.cache, 0, time.Now().Add(2*keptTime))
	job("pruned while in use", 0).Close()
	c.folder.lock.Close()
	prune(c.folder.cache, keptBytes, time.Now().Add(2*keptTime))
	if left, _ := os.ReadDir(c.folder.cache); len(left) > 0 {
		t.Errorf("the cache keeps %v", left)
	}

	here := NewCopy(t.Context(), scanned(t, "m"))
	if err := here.Prepare(false); err != nil || !here.Complete() || here.folder != nil {
		t.Errorf("a host that sees the files makes a copy: %v", err)
	}
}

func TestChangesAreNoticed(t *testing.T) {
	project(t, "m/a", "m/b")
	s := scanned(t, "m")
	must(t, os.Chtimes("m/a", storedTime, storedTime))
	write(t, "m/__pycache__/a")
	if change := scanned(t, "./m/", s.Dir+"/m").Sums().Since(s.Sums()); change != "" || Unchanged(s.Files) != nil {
		t.Errorf("equal content counts as a change: %s", change)
	}
	for want, change := range map[string]func() error{
		"m/c was added":   func() error { return os.WriteFile("m/c", nil, 0o644) },
		"m/b was removed": func() error { return os.Remove("m/b") },
		"m/a has changed": func() error { return os.Chmod("m/a", 0o755) },
	} {
		was := scanned(t, "m").Sums()
		must(t, change())
		is := scanned(t, "m").Sums()
		if got := is.Since(was); !strings.Contains(got, want) {
			t.Errorf("%q, want %q", got, want)
		}
		if is.Files = nil; !strings.Contains(is.Since(was), "m has changed") {
			t.Errorf("%s is not noticed among many files", want)
		}
	}
	must(t, os.WriteFile("m/a", []byte("new"), 0))
	c, _, err := copied(t, s, s.Serve)
	if err == nil || c.Complete() || content(c.root+s.Files[0].Path) != "" || Unchanged(s.Files[:1]) == nil {
		t.Errorf("other content is accepted: %v", err)
	}
}

func TestDotsAfterALink(t *testing.T) {
	project(t, "deep/er/a", "deep/b", "b")
	must(t, os.Symlink("deep/er", "short"))
	if got := content(scanned(t, "short/../b").Files[0].Path); got != "deep/b" {
		t.Errorf("short/../b sends %s", got)
	}
}

func TestRefusals(t *testing.T) {
	project(t, "loop/a", "huge", "empty/.git/HEAD")
	must(t, errors.Join(os.Symlink(".", "loop/again"), os.Truncate("huge", maxBytes+1), syscall.Mkfifo("fifo", 0o600)))
	for path, want := range map[string]string{
		"missing": "no such file", "loop": "loop/again", "huge": "limit", "fifo": "neither", "empty": "no files",
	} {
		if _, err := Scan(t.Context(), []string{path}, nil, nil); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %q", path, err, want)
		}
	}
}

func TestNamesMustBeText(t *testing.T) {
	project(t, "odd/a")
	if err := os.WriteFile("odd/\xff", nil, 0o666); err != nil {
		testsample.Skip(t, "the file system takes only UTF-8: ", err)
	}
	if _, err := Scan(t.Context(), []string{"odd"}, nil, nil); !testfacts.States(err, "UTF-8") {
		t.Errorf("Scan returned %v", err)
	}
}

func TestChecksumIsKeptUntilTheFileChanges(t *testing.T) {
	project(t)
	for _, fill := range []byte("abc") { // with the same inode, size and time of modification
		weights := bytes.Repeat([]byte{fill}, worthKeeping)
		must(t, os.WriteFile("w.pt", weights, 0o644))
		must(t, os.Chtimes("w.pt", storedTime, storedTime))
		want := fmt.Sprintf("%x", sha256.Sum256(weights))
		if got := scanned(t, "w.pt").Files[0].Sum; got != want {
			t.Fatalf("%c: the checksum is %s", fill, got)
		}

		ended, end := context.WithCancel(t.Context())
		end() // so reading would fail
		info, _ := os.Stat("w.pt")
		isCoarse := platform.ChangeTime(info).Nanosecond() == 0
		if s, err := Scan(ended, []string{"w.pt"}, nil, nil); !isCoarse && (err != nil || s.Files[0].Sum != want) {
			t.Errorf("%c: the file is read again: %v", fill, err)
		}
	}
}
