package jobs

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"
)

// Size alone removes no job. A disk that is nearly full loses the oldest jobs that make room, and no more.
func TestOnlyAFullDiskRemovesRecentJobs(t *testing.T) {
	const GiB = 1 << 30
	root, now := t.TempDir(), time.Now()
	for i, c := range []struct {
		bytes int64
		age   time.Duration
	}{{1000, 9 * time.Hour}, {3 * GiB, 5 * time.Hour}, {30 * GiB, 2 * time.Hour}, {30 * GiB, time.Minute}} {
		dir := filepath.Join(root, fmt.Sprintf("%08d", i))
		seg, then := filepath.Join(dir, "a.seg"), now.Add(-c.age)
		if err := errors.Join(os.Mkdir(dir, 0o700), os.WriteFile(seg, nil, 0o600), os.Truncate(seg, c.bytes), os.Chtimes(seg, then, then), os.Chtimes(dir, then, then)); err != nil {
			t.Fatal(err)
		}
	}
	for _, c := range []struct {
		free, size int64
		removed    string
	}{
		{0, 0, ""}, {6 * GiB, 100 * GiB, ""}, {11 * GiB, 9000 * GiB, ""}, {4 * GiB, 100 * GiB, "1"}, {GiB, 100 * GiB, "12"},
	} {
		removed := ""
		pruneFolders(root, "", now, c.free, c.size, func(id, _ string) bool {
			removed += id[7:]
			return true
		})
		if removed != c.removed {
			t.Errorf("%+v: removed %q", c, removed)
		}
	}
}

func TestFullDiskSparesFreshJobsAndPassesOverRunningOnes(t *testing.T) {
	root, now := t.TempDir(), time.Now()
	for id, age := range map[string]time.Duration{"00000001": 3 * time.Hour, "00000002": 2 * time.Hour, "00000003": time.Minute} {
		segment, then := filepath.Join(root, id, "a.seg"), now.Add(-age)
		create(t, segment)
		must(t, os.Truncate(segment, 1000), os.Chtimes(segment, then, then), os.Chtimes(filepath.Dir(segment), then, then))
	}
	var tried []string
	pruneFolders(root, "", now, 0, 3000, func(id, _ string) bool {
		tried = append(tried, id)
		return false
	})
	expect(t, "tried", tried, []string{"00000001", "00000002"})
}
