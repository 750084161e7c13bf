package lease

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"halorun/internal/files/filestest"
	"halorun/internal/storage"
	"halorun/internal/storage/remote"
)

func putOnDisk(t *testing.T, dir, tag string, content storage.Content) (string, error) {
	return Disk{}.Put(t.Context(), dir+Suffix, 0, content, remote.Condition{Absent: tag == "", Tag: tag})
}

func beat(n int) storage.Content { return storage.Bytes([]byte(encode(State{Beat: int64(n)}))) }

func TestOnlyTheLatestVersionOnADiskCanBeReplaced(t *testing.T) {
	dir, tags := t.TempDir(), []string{""}
	for n := range 11 { // 10 sorts before 9 as a text
		tag, err := putOnDisk(t, dir, tags[n], beat(n))
		must(t, err)
		entries, _ := os.ReadDir(dir)
		expect(t, "files", len(entries), 1)
		for _, old := range tags {
			_, err := putOnDisk(t, dir, old, beat(-1))
			expectError(t, fmt.Sprintf("version %q after %q", old, tag), err, remote.ErrCondition)
		}
		st, err := Read(t.Context(), Disk{}, dir)
		must(t, err)
		expect(t, "beat", st.Beat, int64(n))
		tags = append(tags, st.tag)
	}
}

func TestLeaseOnADiskSurvivesACrash(t *testing.T) {
	whole := encode(State{Content: []byte("7")})
	for name, c := range map[string]struct {
		files   map[string]string
		content string
	}{
		"no lease":    {map[string]string{"lock": ""}, "1"},
		"whole":       {map[string]string{"3": encode(State{}), "4": whole}, "7"},
		"torn write":  {map[string]string{"3": whole, "4": whole[:20]}, "7"},
		"empty files": {map[string]string{"3": "", "4": ""}, ""},
	} {
		simulate(t, name, func(t *testing.T) {
			dir := t.TempDir()
			must(t, os.Mkdir(dir+"/99", 0o700))
			for name, content := range c.files {
				must(t, os.WriteFile(dir+"/"+name, []byte(content), 0o600))
			}
			l, err := Take(t.Context(), Disk{}, dir, storage.LockOptions{Initial: []byte("1"), Patient: true})
			must(t, err)
			expect(t, "content", string(l.Content()), c.content)
			must(t, errors.Join(l.Retire(), os.Remove(dir+"/99")))
			must(t, Sweep(t.Context(), Disk{}, dir, func(name string) bool { return name == "lock" }))
			_, err = os.Stat(dir)
			expectError(t, "the folder after Sweep", err, fs.ErrNotExist)
		})
	}
}

func TestErrorsOfADiskAreReturned(t *testing.T) {
	dir := t.TempDir()
	_, err := putOnDisk(t, dir+"/missing", "", beat(1))
	expectError(t, "missing folder", err, fs.ErrNotExist)
	_, err = putOnDisk(t, dir, "", func(yield func([]byte, error) bool) { yield(nil, errBroken) })
	expectError(t, "incomplete write", err, errBroken)
	_, err = Read(t.Context(), Disk{}, dir+"/1")
	expectError(t, "a file instead of the folder", err, syscall.ENOTDIR)

	filestest.Elsewhere(t, filepath.Dir(dir), func() error { return os.RemoveAll(dir) })
	_, err = putOnDisk(t, dir, "1", beat(2))
	expectError(t, "removed by another host", err, fs.ErrNotExist)
}

func TestScanOfADiskFindsFilesWithThePrefix(t *testing.T) {
	dir := t.TempDir()
	for _, name := range []string{"/a1", "/a2/a3", "/b"} {
		_, err := Disk{}.Put(t.Context(), dir+name, 0, beat(1), remote.Condition{})
		must(t, err)
	}
	var names []string
	for info, err := range (Disk{}).Scan(t.Context(), dir+"/a", true) {
		must(t, err)
		names = append(names, info.Name)
	}
	expect(t, "names", names, []string{dir + "/a1"})
}

func TestInterruptedRemovalFromADiskFails(t *testing.T) {
	dir := t.TempDir()
	_, err := putOnDisk(t, dir, "", beat(1))
	must(t, err)
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	expectError(t, "Remove", Disk{}.Remove(ctx, dir+Suffix), context.Canceled)
}

func TestReleaseOnADiskRemovesTheWitness(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, err := Take(t.Context(), Disk{}, t.TempDir(), storage.LockOptions{Initial: []byte("1"), Patient: true})
		must(t, err)
		must(t, l.Release())
		_, err = os.Stat(l.witness())
		expectError(t, "witness", err, fs.ErrNotExist)
	})
}

func TestUnreadableLeaseIsNotTakenForATornOne(t *testing.T) {
	dir := t.TempDir()
	must(t, os.WriteFile(dir+"/1", []byte(encode(State{})), 0))
	_, denied := os.ReadFile(dir + "/1") // nil for a privileged user
	_, err := Read(t.Context(), Disk{}, dir)
	expectError(t, "Read", err, errors.Unwrap(denied))
}

func TestRemovalOfAFileFromADiskSparesTheLease(t *testing.T) {
	dir := t.TempDir()
	_, err := putOnDisk(t, dir, "", beat(1))
	must(t, errors.Join(err, os.WriteFile(dir+"/a.seg", nil, 0o600), Disk{}.Remove(t.Context(), dir+"/a.seg")))
	if left, _ := os.ReadDir(dir); len(left) != 1 || left[0].Name() == "a.seg" {
		t.Errorf("left are %v", left)
	}
}

// A late copy of the first write might bring a removed lease back.
func TestSlowFirstWriteIsNotRepeated(t *testing.T) {
	simulate(t, "slow", func(t *testing.T) {
		m, writes := newMemory(), new(atomic.Int32)
		m.intercept(func(_ context.Context, _ string, call func() error) error {
			writes.Add(1)
			time.Sleep(3 * Period) // on the clock of synctest
			return call()
		})
		_, err := (&Lease{store: m, address: folder}).send(t.Context(), nil, remote.Condition{Absent: true})
		expectError(t, "send", err, nil)
		expect(t, "writes", writes.Load(), 1)
	})
}
