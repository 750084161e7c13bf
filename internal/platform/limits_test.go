//go:build linux && !posix

package platform

import (
	"math"
	"os"
	"path/filepath"
	"runtime"
	"testing"
)

// TestLimits checks limits of both versions of control groups, of the process's own group and of those
// around it.
func TestLimits(t *testing.T) {
	dir := t.TempDir()
	write := func(name, text string) {
		t.Helper()
		path := filepath.Join(dir, name)
		if err := os.MkdirAll(filepath.Dir(path), 0o777); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, []byte(text), 0o666); err != nil {
			t.Fatal(err)
		}
	}
	mount := func(root, at, kind string) string {
		return "31 22 0:28 " + root + " " + dir + at + " rw - " + kind + "\n"
	}

	write("new/cgroup", "0::/a/b\n")
	write("new/mountinfo", mount("/", "/two", "cgroup2 cgroup2 rw,nsdelegate"))
	write("two/a/cpu.max", "150000 100000\n")
	write("two/a/b/cpu.max", "max 100000\n")
	write("two/a/memory.max", "max\n")
	write("two/a/memory.current", "900\n")
	write("two/a/b/memory.max", "1000\n")
	write("two/a/b/memory.current", "700\n")
	write("two/a/b/memory.stat", "anon 5\ninactive_file 50\nactive_file 120\nslab_reclaimable 30\nslab_unreclaimable 9\n")

	for name, most := range map[string]string{"high": "max", "both": "2000"} {
		write(name+"/cgroup", "0::/a/"+name+"\n")
		write(name+"/mountinfo", mount("/", "/two", "cgroup2 cgroup2 rw"))
		write("two/a/"+name+"/memory.max", most)
		write("two/a/"+name+"/memory.high", "1000\n")
		write("two/a/"+name+"/memory.current", "500\n")
	}

	write("old/cgroup", "4:memory:/docker/1\n1:cpu,cpuacct:/docker/1\n")
	write("old/mountinfo", mount("/docker/1", "/cpu", "cgroup cgroup rw,cpu,cpuacct")+mount("/docker/1", "/memory", "cgroup cgroup rw,memory"))
	write("cpu/cpu.cfs_quota_us", "100000\n")
	write("cpu/cpu.cfs_period_us", "100000\n")
	write("memory/memory.limit_in_bytes", "1000\n")
	write("memory/memory.usage_in_bytes", "700\n")
	write("memory/memory.stat", "inactive_file 100\ntotal_inactive_file 50\ntotal_active_file 150\n")

	for proc, cpus := range map[string]int{"new": 2, "high": 2, "both": 2, "old": 1, "none": runtime.NumCPU()} {
		if got := quota(controlGroups(filepath.Join(dir, proc), "cpu")); int(math.Ceil(got)) != min(cpus, runtime.NumCPU()) {
			t.Errorf("%s: %v processors, not %d", proc, got, cpus)
		}
		wantLimit, wantLeft := int64(1000), int64(500)
		if proc == "none" {
			wantLimit, wantLeft = 5000, 5000
		}
		if limit, left := groupLimits(controlGroups(filepath.Join(dir, proc), "memory"), 5000); limit != wantLimit || left != wantLeft {
			t.Errorf("%s: %d bytes, %d left; want %d and %d", proc, limit, left, wantLimit, wantLeft)
		}
	}
}
