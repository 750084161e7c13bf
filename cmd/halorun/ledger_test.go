package main

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"testing"
	"time"

	"halorun/cmd/tests/harness"
	"halorun/internal/storage"
	"halorun/internal/storage/local"
	"halorun/internal/testutil/testsample"
	"halorun/job/member"
	"halorun/launcher/jobs"
	"halorun/ranks"
)

// halfDone kills the launcher of a job in the middle, and returns the job's ID.
func (f *faultyJob) halfDone(flags ...string) (id string) {
	f.Helper()
	args := append([]string{"run", "--checkpoint-dir", f.ledger(), "--checkpoint", "all", "--tile-rows", "16", "-n", "3", "--heartbeat-timeout", "1m",
		"--inject", "stop:rank=2,at=compute,stage=1,tile=4", f.in, f.out}, faultyArgs(f.out)...)
	cmd := exec.Command(f.program, append(args, flags...)...)
	cmd.Dir = f.dir
	if err := cmd.Start(); err != nil {
		f.Fatal(err)
	}
	// The other ranks have stored their tiles and wait for rank 2.
	harness.Eventually(f.T, "most is in the ledger", func() bool {
		all, _ := jobs.List(f.ledger())
		if len(all) == 1 {
			id = all[0].ID
		}
		return len(all) == 1 && all[0].Done >= 200
	})
	_ = cmd.Process.Kill()
	_ = cmd.Wait()
	harness.Eventually(f.T, "the job can be resumed", func() bool {
		unlock, err := jobs.Lock(f.ledger(), id)
		if err == nil {
			unlock()
		}
		return err == nil
	})
	return id
}

// resumes continues the job as soon as its old processes have ended.
func (f *faultyJob) resumes(flags ...string) (r report) {
	f.Helper()
	harness.Eventually(f.T, "the ranks are gone", func() bool {
		var status int
		if status, r = f.run(append(flags, "--resume")...); status == exitUsage { // the old processes are still running
			return false
		}
		f.mustBeDone(status)
		return true
	})
	return r
}

// Stored tiles are not computed again, whatever the number of ranks and the height of tiles.
// Damaged tiles are.
func TestResume(t *testing.T) {
	t.Parallel()
	type damage struct {
		name     string
		do       func(t *testing.T, ledger, temporary string) error
		restores bool // whether some tiles are restored nevertheless
	}
	type resumed struct {
		format string
		damage damage
	}
	var all []resumed
	for _, format := range []string{"ppm", "png", "tif"} {
		for _, d := range []damage{
			{"none", func(*testing.T, string, string) error { return nil }, true},
			{"one file deleted", func(t *testing.T, ledger, _ string) error { return os.Remove(segments(t, ledger)[0]) }, true},
			{"all deleted", func(t *testing.T, ledger, _ string) (err error) {
				for _, s := range segments(t, ledger) {
					err = errors.Join(err, os.Remove(s))
				}
				return err
			}, false},
			{"bits flipped", func(t *testing.T, ledger, _ string) (err error) {
				for i, s := range segments(t, ledger) {
					content, readErr := os.ReadFile(s)
					for at := 50 + i; at < len(content); at += 4099 {
						content[at] ^= 16
					}
					err = errors.Join(err, readErr, os.WriteFile(s, content, 0o600))
				}
				return err
			}, true},
			{"truncated", func(t *testing.T, ledger, _ string) (err error) {
				for _, s := range segments(t, ledger) {
					content, readErr := os.ReadFile(s)
					err = errors.Join(err, readErr, os.Truncate(s, int64(len(content)*2/3)))
				}
				return err
			}, true},
			{"temporary file deleted", func(_ *testing.T, _, temporary string) error { return os.Remove(temporary) }, true}, // the first stage
			{"temporary file overwritten", func(_ *testing.T, _, temporary string) error {
				file, err := os.OpenFile(temporary, os.O_WRONLY, 0)
				if err != nil {
					return err
				}
				_, err = file.WriteAt(bytes.Repeat([]byte{7}, 100_000), 1000)
				return errors.Join(err, file.Close())
			}, true},
		} {
			all = append(all, resumed{format, d})
		}
	}
	for _, c := range testsample.Cover(t, all, func(c resumed) []string { return []string{c.format, c.damage.name} }) {
		t.Run(c.format+"/"+c.damage.name, func(t *testing.T) {
			t.Parallel()
			f := newFaultyJob(t, c.format)
			id := f.halfDone()
			temps := harness.Temporaries(t, f.dir)
			if len(temps) != 1 {
				t.Fatalf("temporary files: %v", temps)
			}
			if err := c.damage.do(t, filepath.Join(f.ledger(), id), temps[0]); err != nil {
				t.Fatal(err)
			}
			status, r := f.command("resume", "--checkpoint-dir", f.ledger(), "--report", filepath.Join(f.dir, "r.json"), "-n", "2", "--tile-rows", "23", "--heartbeat-timeout", "5s", id)
			f.mustBeDone(status)
			if harness.Restored(r) > 0 != c.damage.restores {
				t.Errorf("%d tiles were restored; %s", harness.Restored(r), f.stderr)
			}
		})
	}
}

func segments(t *testing.T, ledger string) []string {
	t.Helper()
	found, err := filepath.Glob(filepath.Join(ledger, "*.seg"))
	if err != nil || len(found) == 0 {
		t.Fatalf("no segments in %s, %v", ledger, err)
	}
	return found
}

// A job is not resumed if INPUT has changed. The failed attempt loses nothing. Zeros follow the
// image, so that only --verify-input full reads all of the file.
func TestResumeOfAnotherInput(t *testing.T) {
	t.Parallel()
	f := newFaultyJob(t, "ppm")
	before, then := f.copyInput(), time.Now()
	const size = 64<<20 + 1
	write := func(content []byte, last string, at time.Time) (sample []byte) {
		file, err := os.Create(f.in)
		if err != nil {
			t.Fatal(err)
		}
		_, errImage := file.Write(content)
		_, errLast := file.WriteAt([]byte(last), size-1)
		id, err := ranks.IdentifyInput(storage.File{Context: t.Context(), Object: local.Of(file)})
		if err := errors.Join(err, errImage, errLast, file.Close(), os.Chtimes(f.in, at, at)); err != nil {
			t.Fatal(err)
		}
		return id.Sample
	}
	if !bytes.Equal(write(before, "b", then), write(before, "a", then)) {
		t.Fatal("the sample has the last byte")
	}
	id := f.halfDone("--verify-input", "full")
	resume := func(flags ...string) int {
		status, _ := f.command(append(append([]string{"resume", "--checkpoint-dir", f.ledger(), "--heartbeat-timeout", "5s", "-n", "2"}, flags...), id)...)
		return status
	}
	other := bytes.Clone(before)
	other[len(other)/2]++
	for name, change := range map[string]func(){
		"longer":           func() { write(before, "aa", then) },
		"of another time":  func() { write(before, "a", then.Add(time.Second)) },
		"with one bit":     func() { write(other, "a", then) },
		"with another end": func() { write(before, "b", then) },
	} {
		change()
		if status := resume("--verify-input", "full"); status != exitInput {
			t.Errorf("an input %s: status %d, %s", name, status, f.stderr)
		}
		f.mustSay("in.ppm", id)
	}
	write(before, "a", then)
	if status := resume(); status != 0 {
		t.Errorf("status %d, %s", status, f.stderr)
	}
	f.mustBeDone(0)
	if status := resume(); status != exitUsage {
		t.Errorf("a job that is done: status %d, %s", status, f.stderr)
	}
	f.mustSay(id)
}

// Rows of INPUT that are read again are checked for changes, even if the file is too large to be
// checked as a whole. What was computed from the changed file is not kept.
func TestRowsThatAreReadAgain(t *testing.T) {
	t.Parallel()
	f := newFaultyJob(t, "ppm")
	f.in, f.out = filepath.Join(f.dir, "in.ppm"), filepath.Join(f.dir, "large.ppm")
	const width, height, row = 5000, 64<<20/3/5000 + 200, 1607
	header := fmt.Appendf(nil, "P6\n%d %d\n255\n", width, height)
	large := append(header, bytes.Repeat([]byte("any row"), width*height*3/7+1)[:width*height*3]...)
	if err := os.WriteFile(f.in, large, 0o666); err != nil {
		t.Fatal(err)
	}
	st, err := os.Stat(f.in)
	if err != nil {
		t.Fatal(err)
	}
	job := func(flags ...string) int {
		status, _ := f.command(append([]string{"run", "-n", "1", "--tile-rows", "16", "--checkpoint", "all", "--checkpoint-dir", f.ledger(), f.in, f.out, "invert"}, flags...)...)
		return status
	}
	if status := job("--inject", fmt.Sprintf("diskfull:at=write,tile=%d", row/16)); status != exitFailed {
		t.Fatalf("status %d, %s", status, f.stderr)
	}
	f.mustMention("halorun resume ")
	at := len(header) + row*width*3
	set := func(value byte) {
		t.Helper()
		file, err := os.OpenFile(f.in, os.O_WRONLY, 0)
		if err != nil {
			t.Fatal(err)
		}
		_, err = file.WriteAt([]byte{value}, int64(at))
		if err := errors.Join(err, file.Close(), os.Chtimes(f.in, st.ModTime(), st.ModTime())); err != nil {
			t.Fatal(err)
		}
	}
	set(large[at] + 1)
	if status := job("--resume"); status != exitInput {
		t.Errorf("status %d, %s", status, f.stderr)
	}
	f.mustMention("in.ppm", strconv.Itoa(row))
	kept, _ := filepath.Glob(filepath.Join(f.ledger(), "*", "*.seg"))
	if len(kept) > 0 {
		t.Errorf("checkpoints of two contents are kept: %v", kept)
	}
	set(large[at])
	if status := job("--resume"); status != 0 {
		t.Errorf("status %d, %s", status, f.stderr)
	}
	inverted, err := os.ReadFile(f.out)
	if err != nil {
		t.Fatal(err)
	}
	for i := len(header); i < len(large); i++ {
		if inverted[i] != ^large[i] {
			t.Fatalf("byte %d is %d", i, inverted[i])
		}
	}
}

// Damaged records are ignored, and the others are used.
func TestDamagedRecords(t *testing.T) {
	t.Parallel()
	for _, format := range []string{"ppm", "png"} {
		f := newFaultyJob(t, format)
		status, r := f.run("-n", "3", "--tile-rows", "16", "--checkpoint", "all", "--inject", "corrupt:rank=1,stage=0,tile=1", "--inject", "corrupt:rank=1,stage=1,tile=1",
			"--inject", "kill:rank=1,at=compute,stage=1,tile=4")
		f.mustBeDone(status)
		if harness.Restored(r) == 0 || harness.Redone(r) == 0 {
			t.Errorf("%s: %d tiles were restored and %d done again", format, harness.Restored(r), harness.Redone(r))
		}
	}
}

// Jobs shorter than two seconds write no checkpoints.
func TestShortJobsWriteNoCheckpoint(t *testing.T) {
	t.Parallel()
	f := newFaultyJob(t, "ppm")
	if status, _ := f.run("-n", "2", "--inject", "kill:at=rename"); status != -1 {
		t.Fatalf("status %d, %s", status, f.stderr)
	}
	files, err := filepath.Glob(filepath.Join(f.ledger(), "[^.]*", "*"))
	if err != nil || len(files) > 1 || len(files) == 1 && filepath.Base(files[0]) != "lock" {
		t.Errorf("there are %v, %v", files, err)
	}
}

// Without space for checkpoints, the job continues without them and prints one line.
func TestCheckpointsAreGivenUp(t *testing.T) {
	t.Parallel()
	for what, why := range member.DiskErrors {
		f := newFaultyJob(t, "ppm")
		status, _ := f.run("-n", "3", "--tile-rows", "16", "--checkpoint", "all", "--inject", what+":rank=1", "--inject", what+":rank=0,tile=3")
		f.mustBeDone(status)
		f.mustSay("checkpoint", why.Error())
	}
	// The same holds if the folder cannot be created.
	f := newFaultyJob(t, "ppm")
	status, _ := f.command(append([]string{"run", "-n", "2", "--checkpoint", "all", "--checkpoint-dir", "/proc/none", f.in, f.out}, harness.FaultyOps...)...)
	f.mustBeDone(status)
	f.mustSay("checkpoint", "/proc/none")
}

// If the disk of OUTPUT is full or broken, the job ends, and its finished tiles can be resumed.
func TestBadDiskIsResumable(t *testing.T) {
	testsample.Slow(t)
	t.Parallel()
	for what, why := range member.DiskErrors {
		for _, format := range []string{"ppm", "png"} {
			f := newFaultyJob(t, format)
			status, _ := f.run("-n", "3", "--tile-rows", "16", "--checkpoint", "all", "--inject", what+":rank=0,at=write,tile=4")
			if status != exitFailed {
				t.Errorf("%s: status %d, %s", format, status, f.stderr)
			}
			f.mustMention(f.out, why.Error(), "halorun resume ")
			if _, err := os.Stat(f.out); err == nil {
				t.Errorf("%s: the output is there", format)
			}
			status, _ = f.run("--resume", "-n", "2")
			f.mustBeDone(status)
		}
	}
}

// If the launcher dies just before the final rename, a resumed job computes nothing again.
func TestKilledAtRename(t *testing.T) {
	t.Parallel()
	f := newFaultyJob(t, "ppm")
	if status, _ := f.run("-n", "3", "--checkpoint", "all", "--tile-rows", "16", "--inject", "kill:at=rename"); status != -1 {
		t.Fatalf("status %d, %s", status, f.stderr)
	}
	var tiles int64
	for _, rank := range f.resumes("-n", "2").Ranks {
		tiles += rank.Tiles
	}
	if tiles > 0 {
		t.Errorf("%d tiles were computed", tiles)
	}
}
