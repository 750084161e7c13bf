package files

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"halorun/internal/testutil/testsample"
)

func TestPendingWithoutRights(t *testing.T) {
	dir := t.TempDir()
	if err := os.Chmod(dir, 0o555); err != nil {
		t.Fatal(err)
	}
	defer os.Chmod(dir, 0o755) // allows the removal of the folder
	as(t, func() {
		_, err := NewPending(filepath.Join(dir, "out"))
		if !errors.Is(err, fs.ErrPermission) || strings.Contains(fmt.Sprint(err), "\n") {
			t.Errorf("a folder that may not be written: %v", err)
		}
	})
	if got := names(t, dir); got != "" {
		t.Errorf("left behind: %s", got)
	}
}

func TestPendingInWhatIsNoFolder(t *testing.T) {
	file := filepath.Join(t.TempDir(), "file")
	if err := os.WriteFile(file, nil, 0o666); err != nil {
		t.Fatal(err)
	}
	if _, err := NewPending(filepath.Join(file, "out")); !errors.Is(err, unix.ENOTDIR) {
		t.Errorf("a file as a folder: %v", err)
	}
	if _, err := NewPending(filepath.Join(filepath.Dir(file), strings.Repeat("n", 256))); !errors.Is(err, unix.ENAMETOOLONG) {
		t.Errorf("a name of 256 bytes: %v", err)
	}
}

// TestPendingNames checks that names of up to 255 arbitrary bytes are accepted. For the temporary
// name, they are shortened between characters.
func TestPendingNames(t *testing.T) {
	testsample.Linux(t) // APFS takes only UTF-8
	for _, name := range []string{"n", strings.Repeat("n", 255), "n" + strings.Repeat("ü", 127), "\xff\xfe.png", "a\nb", ".hidden"} {
		dir := t.TempDir()
		p, err := NewPending(filepath.Join(dir, name))
		if err != nil {
			t.Fatal(err)
		}
		if temp := filepath.Base(p.Path()); len(name) > 200 && strings.ContainsRune(temp, '\uFFFD') || len(temp) > 255 {
			t.Errorf("temporary name %q", temp)
		}
		if err := p.Commit(); err != nil {
			t.Fatal(err)
		}
		if got := names(t, dir); got != name {
			t.Errorf("%q instead of %q", got, name)
		}
	}
}

func TestPendingFollowsTheUmask(t *testing.T) {
	defer unix.Umask(unix.Umask(0o027))
	for mask, want := range map[int]fs.FileMode{0: 0o666, 0o027: 0o640, 0o077: 0o600} {
		unix.Umask(mask)
		dir := t.TempDir()
		path := filepath.Join(dir, "out")
		p, err := NewPending(path)
		if err != nil {
			t.Fatal(err)
		}
		if err := p.Commit(); err != nil {
			t.Fatal(err)
		}
		if st, err := os.Stat(path); err != nil || st.Mode() != want {
			t.Errorf("umask %o: %v, %v", mask, st.Mode(), err)
		}
	}
}

// TestCommitFails checks that a folder in place of the target is not replaced, and that the
// temporary file stays until Abort.
func TestCommitFails(t *testing.T) {
	dir := t.TempDir()
	path := filepath.Join(dir, "out")
	p, err := NewPending(path)
	if err != nil {
		t.Fatal(err)
	}
	if err := os.Mkdir(path, 0o777); err != nil {
		t.Fatal(err)
	}
	if p.Commit() == nil {
		t.Error("a folder was replaced")
	}
	if _, err := os.Stat(p.Path()); err != nil {
		t.Error(err)
	}
	p.Abort()
	if got := names(t, dir); got != "out" {
		t.Errorf("the folder has %s", got)
	}
}

func TestTarget(t *testing.T) {
	dir, err := filepath.EvalSymlinks(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	in := func(name string) string { return filepath.Join(dir, name) }
	if err := errors.Join(os.WriteFile(in("file"), nil, 0o666), os.Link(in("file"), in("hard")),
		os.Symlink("file", in("link")), os.Symlink("absent", in("dangling")), os.Symlink("link", in("chain"))); err != nil {
		t.Fatal(err)
	}
	for name, want := range map[string]string{"file": "file", "hard": "hard", "link": "file", "dangling": "absent", "chain": "file", "new": "new"} {
		if got, err := Target(in(name)); err != nil || got != in(want) {
			t.Errorf("%s leads to %s, %v", name, got, err)
		}
	}
	if _, err := Target(in("no/file")); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("a folder missing: %v", err)
	}
}

func TestReserve(t *testing.T) {
	testsample.Linux(t)
	for _, dir := range []string{t.TempDir(), "/dev/shm"} { // probably a disk, and a tmpfs
		f, err := os.Create(filepath.Join(dir, filepath.Base(t.TempDir())+"halorun-test"))
		if err != nil {
			t.Fatal(err)
		}
		defer os.Remove(f.Name())
		defer f.Close()
		if err := Reserve(f, 1<<20+1); err != nil {
			t.Fatal(err)
		}
		var st unix.Stat_t
		if err := unix.Fstat(int(f.Fd()), &st); err != nil || st.Size != 1<<20+1 {
			t.Errorf("%s: %v, %v", dir, st.Size, err)
		}
		// Space that the file already occupies does not have to be free.
		err = Reserve(f, 1<<60)
		if !errors.Is(err, unix.ENOSPC) || !strings.Contains(err.Error(), fmt.Sprint(1<<60-st.Blocks*512)) {
			t.Errorf("%s: %v", dir, err)
		}
	}
}

// A file in a folder that may not be written is overwritten, as is one that is mounted alone.
func TestPendingOverwrites(t *testing.T) {
	dir := t.TempDir()
	t.Setenv("TMPDIR", t.TempDir())
	name := filepath.Join(dir, "out")
	if err := errors.Join(os.WriteFile(name, []byte("a long old text"), 0o666), os.Chmod(name, 0o666), os.Chmod(dir, 0o555)); err != nil {
		t.Fatal(err)
	}
	defer os.Chmod(dir, 0o755) // allows the removal of the folder
	as(t, func() {
		for _, create := range []func(string) (*Pending, error){NewPending, NewNameless} {
			p, err := create(name)
			if err != nil {
				t.Error(err)
				return
			}
			if err := p.Put([]byte("new")); err != nil {
				t.Error(err)
			}
			if b, err := os.ReadFile(name); err != nil || string(b) != "new" {
				t.Errorf("%q, %v", b, err)
			}
		}
	})
	if got := names(t, os.TempDir()); got != "" {
		t.Errorf("left behind: %s", got)
	}
}
