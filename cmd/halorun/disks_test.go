package main

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"halorun/cmd/tests/harness"
	"halorun/internal/testutil/testsample"
)

// If the disk is full, has no free inodes or is read-only, the job continues without checkpoints
// and prints one line.
func TestCheckpointsOnBadDisks(t *testing.T) {
	testsample.Slow(t)
	t.Parallel()
	for options, why := range map[string]unix.Errno{"size=8k": unix.ENOSPC, "nr_inodes=4": unix.ENOSPC, "": unix.EROFS} {
		for _, ext := range []string{"ppm", "png"} {
			f := newFaultyJob(t, ext)
			dir := tmpfs(t, options)
			if why == unix.EROFS {
				remount(t, dir, readOnlyMount, "")
			}
			args := append([]string{"run", "-n", "3", "--tile-rows", "16", "--checkpoint", "all", "--checkpoint-dir", filepath.Join(dir, "jobs"), f.in, f.out}, harness.FaultyOps...)
			status, _ := f.command(args...)
			f.mustBeDone(status)
			f.mustSay("checkpoint", why.Error())
		}
	}
}

// If OUTPUT does not fit on the disk, the job fails with one line. It can be resumed when there is
// space.
func TestOutputOnBadDisks(t *testing.T) {
	t.Parallel()
	for _, ext := range []string{"ppm", "png"} {
		f := newFaultyJob(t, ext)
		f.dir, f.out = t.TempDir(), filepath.Join(tmpfs(t, fmt.Sprintf("size=%d", len(f.want)/2)), "out."+ext)
		disk := filepath.Dir(f.out)
		run := []string{"-n", "3", "--tile-rows", "16", "--checkpoint", "all"}
		status, _ := f.run(run...)
		if _, err := os.Stat(f.out); status != exitFailed || err == nil {
			t.Errorf("%s: status %d, %v, %s", ext, status, err, f.stderr)
		}
		f.mustMention(unix.ENOSPC.Error())
		if kept := strings.Contains(f.stderr, "halorun resume "); kept != (ext == "png") { // a PPM's size is known before the work
			t.Errorf("%s: it says %q", ext, f.stderr)
		}
		remount(t, disk, 0, fmt.Sprintf("size=%d", 4*len(f.want)))
		status, _ = f.run(append(run, "--resume")...)
		f.mustBeDone(status)

		remount(t, disk, readOnlyMount, "")
		status, _ = f.run(run...)
		if got, err := os.ReadFile(f.out); status != exitFailed || err != nil || !bytes.Equal(got, f.want) {
			t.Errorf("%s: status %d, %v, %s", ext, status, err, f.stderr)
		}
		f.mustSay(unix.EROFS.Error())
	}
}

// A disk without free inodes counts as full.
func TestOutputWithoutInodes(t *testing.T) {
	t.Parallel()
	f := newFaultyJob(t, "ppm")
	f.out = filepath.Join(tmpfs(t, "nr_inodes=1"), "out.ppm")
	if status, _ := f.run("-n", "2"); status != exitFailed {
		t.Errorf("status %d, %s", status, f.stderr)
	}
	f.mustSay(unix.ENOSPC.Error())
}

// A resumed job needs space only for the missing part.
func TestResumeNeedsRoomForTheRestOnly(t *testing.T) {
	t.Parallel()
	f := newFaultyJob(t, "ppm")
	f.dir, f.out = t.TempDir(), filepath.Join(tmpfs(t, fmt.Sprintf("size=%d", len(f.want)*3/2)), "out.ppm")
	if status, _ := f.run("-n", "2", "--tile-rows", "16", "--checkpoint", "all", "--inject", "kill:at=rename"); status != -1 {
		t.Fatalf("status %d, %s", status, f.stderr)
	}
	f.resumes("-n", "2")
}

// If a job cannot be resumed, its checkpoints stay, so that it can be resumed when the problem is
// solved.
func TestResumeThatFailsLosesNothing(t *testing.T) {
	t.Parallel()
	for _, ext := range []string{"ppm", "png"} {
		f := newFaultyJob(t, ext)
		if status, _ := f.run("-n", "2", "--tile-rows", "16", "--checkpoint", "all", "--inject", "kill:at=rename"); status != -1 {
			t.Fatalf("status %d, %s", status, f.stderr)
		}
		harness.Eventually(t, "the ranks are gone", func() bool {
			status, _ := f.run("-n", "2", "--resume", "--output-dir", "/proc/none")
			return status != exitUsage
		})
		f.mustMention("halorun resume ")
		if r := f.resumes("-n", "3"); harness.Restored(r) == 0 {
			t.Error("nothing was restored")
		}
	}
}

// If the report cannot be written, the job fails, but the image is there.
func TestReportOnBadDisks(t *testing.T) {
	t.Parallel()
	full := tmpfs(t, "size=4k")
	if err := os.WriteFile(filepath.Join(full, "filler"), make([]byte, 4096), 0o666); err != nil {
		t.Fatal(err)
	}
	for _, dir := range []string{full, tmpfs(t, "nr_inodes=1")} {
		f := newFaultyJob(t, "ppm")
		args := append([]string{"run", "-n", "2", "--report", filepath.Join(dir, "r.json"), f.in, f.out}, harness.FaultyOps...)
		status, _ := f.command(args...)
		if status != exitFailed {
			t.Errorf("status %d, %s", status, f.stderr)
		}
		f.mustSay("r.json", unix.ENOSPC.Error())
		f.mustBeDone(0)
		if left, _ := filepath.Glob(filepath.Join(dir, "*r.json*")); len(left) > 0 {
			t.Errorf("left behind: %v", left)
		}
	}
}

// fill writes a file of 16 KiB and flushes it to the disk.
func fill(path string) error {
	f, err := os.Create(path)
	if err != nil {
		return err
	}
	defer f.Close()
	if _, err := f.Write(make([]byte, 16<<10)); err != nil {
		return err
	}
	return f.Sync()
}

// With --fsync, a job fails if the disk accepts data but loses it later. The lost tiles do not
// count as done.
func TestDiskThatLosesWrites(t *testing.T) {
	testsample.Slow(t)
	t.Parallel()
	below := tmpfs(t, "size=8m")
	disk := filepath.Join(below, "disk")
	if err := errors.Join(os.WriteFile(disk, nil, 0o600), os.Truncate(disk, 64<<20)); err != nil {
		t.Fatal(err)
	}
	must := func(name string, args ...string) string {
		t.Helper()
		out, err := exec.Command(name, args...).CombinedOutput()
		if err != nil {
			t.Fatalf("%s %v: %v: %s", name, args, err, out)
		}
		return strings.TrimSpace(string(out))
	}
	must("/sbin/mkfs.ext4", "-q", "-F", "-O", "^has_journal", "-E", "lazy_itable_init=0,nodiscard", disk)
	loop, err := exec.Command("/sbin/losetup", "-f", "--show", disk).Output()
	if err != nil {
		// Containers often lack loop devices, even for root. No other available device accepts
		// writes and loses them later.
		testsample.Skip(t, "no loop devices: ", err)
	}
	device := strings.TrimSpace(string(loop))
	t.Cleanup(func() { must("/sbin/losetup", "-d", device) })
	mounted := t.TempDir()
	must("mount", device, mounted)
	t.Cleanup(func() { must("umount", mounted) })
	must("sync", "-f", mounted)
	var free unix.Statfs_t
	if err := unix.Statfs(below, &free); err != nil {
		t.Fatal(err)
	}
	filler := filepath.Join(below, "filler")
	if err := os.WriteFile(filler, make([]byte, int(free.Bavail)*int(free.Bsize)-20_000), 0o600); err != nil {
		t.Fatal(err)
	}

	// The disk loses only writes to new blocks, so write until it loses one.
	for n := 0; fill(filepath.Join(mounted, fmt.Sprint(n))) == nil; n++ {
		if n == 1000 {
			t.Fatal("the disk loses nothing")
		}
	}

	f := newFaultyJob(t, "ppm")
	f.out = filepath.Join(mounted, "out.ppm")
	if status, _ := f.run("-n", "3", "--tile-rows", "16", "--fsync", "--checkpoint", "1"); status != exitFailed {
		t.Errorf("status %d, %s", status, f.stderr)
	}
	f.mustMention(f.out)
	if _, err := os.Stat(f.out); err == nil {
		t.Error("the output is there")
	}
	if err := os.Remove(filler); err != nil {
		t.Fatal(err)
	}
	_ = exec.Command("sync", "-f", mounted).Run() // clears the error of the lost write, which the kernel reports to the next sync
	f.resumes("-n", "2", "--fsync")
	must("umount", mounted) // drops the cache, so that files are read from the disk
	must("mount", device, mounted)
	f.mustBeDone(0)
}
