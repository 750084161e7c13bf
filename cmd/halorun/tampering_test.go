package main

import (
	"errors"
	"os"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"halorun/cmd/tests/harness"
)

// held starts a job in which one rank stops in the middle, calls meanwhile, continues the rank, and
// returns the result of the job.
func (f *faultyJob) held(meanwhile func(), flags ...string) int {
	f.Helper()
	done := make(chan int)
	go func() {
		status, _ := f.run(append(flags, "-n", "2", "--tile-rows", "16", "--heartbeat-timeout", "1m", "--inject", "stop:rank=1,at=compute,stage=1,tile=3")...)
		done <- status
	}()
	pid := f.stoppedRank(1)
	meanwhile()
	_ = syscall.Kill(pid, syscall.SIGCONT)
	return <-done
}

// If INPUT is replaced or changed while the job runs, OUTPUT is never a mixture of both versions.
func TestInputChangesMeanwhile(t *testing.T) {
	t.Parallel()
	var other []byte // a different image of the same size
	prepare := func() *faultyJob {
		f := newFaultyJob(t, "ppm")
		other = f.copyInput()
		other[len(other)-1]++
		return f
	}
	replace := func(f *faultyJob) func() {
		return func() {
			if err := errors.Join(os.WriteFile(f.in+"2", other, 0o666), os.Rename(f.in+"2", f.in)); err != nil {
				t.Error(err)
			}
		}
	}
	f := prepare()
	f.mustBeDone(f.held(replace(f))) // the ranks had the old file open

	f = prepare()
	status := f.held(replace(f), "--inject", "kill:rank=0,at=finish")
	if status != exitInput {
		t.Errorf("replaced, and the head lost: status %d, %s", status, f.stderr)
	}
	f.mustMention(f.in)

	f = prepare()
	status = f.held(func() {
		if err := os.WriteFile(f.in, other, 0o666); err != nil {
			t.Error(err)
		}
	})
	if _, err := os.Stat(f.out); status != exitInput || err == nil {
		t.Errorf("written to: status %d, %v, %s", status, err, f.stderr)
	}
	f.mustMention(f.in)
}

// A temporary file that was changed by another program does not become OUTPUT.
func TestTemporaryFileChangesMeanwhile(t *testing.T) {
	t.Parallel()
	f := newFaultyJob(t, "ppm")
	status := f.held(func() {
		temp := harness.Temporaries(t, f.dir)[0]
		content, err := os.ReadFile(temp)
		if err := errors.Join(err, os.WriteFile(filepath.Join(f.dir, "copy"), content, 0o666), os.Rename(filepath.Join(f.dir, "copy"), temp)); err != nil {
			t.Error(err)
		}
	})
	if _, err := os.Stat(f.out); status != exitFailed || err == nil {
		t.Errorf("status %d, %v, %s", status, err, f.stderr)
	}
	f.mustMention(f.out)

	f = newFaultyJob(t, "tif")
	if status, _ := f.run("-n", "2", "--tile-rows", "16", "--checkpoint", "all", "--inject", "kill:at=rename"); status != -1 {
		t.Fatalf("status %d, %s", status, f.stderr)
	}
	temp, err := os.OpenFile(harness.Temporaries(t, f.dir)[0], os.O_APPEND|os.O_WRONLY, 0)
	if err == nil {
		_, err = temp.Write(make([]byte, 1000))
		err = errors.Join(err, temp.Close())
	}
	if err != nil {
		t.Fatal(err)
	}
	f.resumes("-n", "3")
}

// A job does not wait forever for the reader of its report.
func TestReportThatNobodyReads(t *testing.T) {
	t.Parallel()
	f := newFaultyJob(t, "ppm")
	fifo := filepath.Join(f.dir, "fifo")
	if err := syscall.Mkfifo(fifo, 0o666); err != nil {
		t.Fatal(err)
	}
	for limit := time.Second; limit < harness.HangTime; limit *= 2 { // until the job itself ends in time
		args := append([]string{"run", "-n", "2", "--checkpoint", "off", "--report", fifo, "--timeout", limit.String(), f.in, f.out}, harness.FaultyOps...)
		if status, _ := f.command(args...); status == 0 {
			t.Errorf("status %d", status)
		}
		if _, err := os.Stat(f.out); err == nil {
			break
		}
	}
	f.mustBeDone(0)
}
