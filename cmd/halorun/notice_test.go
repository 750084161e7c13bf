package main

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"sync/atomic"
	"testing"

	"halorun/cmd/tests/harness"
)

// evictWhen returns the URL of a cloud that evicts this machine when due reports true.
func evictWhen(t *testing.T, due func() bool) string {
	s := httptest.NewServer(harness.CloudOf("true", func() any { return fmt.Sprint(due()) }))
	t.Cleanup(s.Close)
	return s.URL
}

func TestNoticeOnHead(t *testing.T) {
	t.Parallel()
	for format, atOnce := range map[string]bool{"jpg": false, "tif": true} {
		f := newFaultyJob(t, format)
		in := harness.Image(16, 8000, 3)
		f.in, f.want = filepath.Join(f.dir, "in.ppm"), harness.ResultOf(t, in, format, "blur")
		if err := os.WriteFile(f.in, in, 0o666); err != nil {
			t.Fatal(err)
		}
		url := evictWhen(t, func() bool {
			segments, _ := filepath.Glob(f.ledger() + "/*/*.seg")
			return atOnce || len(segments) > 0
		})
		status, r := f.command("run", f.in, f.out, "blur", "--report", "r.json", "--checkpoint-dir", f.ledger(),
			"-n", "1", "--tile-rows", "2", "--inject", "slow:at=compute", "--notice-url", url)
		f.mustMention("halorun resume", r.Job, "Preempt")
		if status != 143 {
			t.Fatalf("status %d", status)
		}
		status, r = f.command("resume", "--checkpoint-dir", f.ledger(), "--notice-url", "", r.Job)
		f.mustBeDone(status)
		if !atOnce && harness.Restored(r) == 0 {
			t.Error("no tile was restored")
		}
	}
}

func TestNoticeEndsServer(t *testing.T) {
	t.Parallel()
	var due atomic.Bool
	server := harness.Follow(t, harness.NewServer(t, t.TempDir(), "-n", "1", "--notice-url", evictWhen(t, due.Load)).Cmd)
	server.Await("http://", "")
	due.Store(true)
	server.Await("Preempt", "")
	server.MustExit(0)
}

// A server that gets a notice while it starts ends as it does later.
func TestNoticeWhileServerStarts(t *testing.T) {
	t.Parallel()
	cloud := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/events" {
			fmt.Fprint(w, `{"Events": [{"EventType": "Preempt", "Resources": ["a"]}]}`)
		} else {
			fmt.Fprint(w, "a")
		}
	}))
	defer cloud.Close()
	server := harness.Follow(t, exec.Command(harness.Program(t), "serve", "--listen", "127.0.0.1:0", "--data-dir", t.TempDir(), "--notice-url", cloud.URL+"/events"))
	server.Await("notice", "Preempt")
	server.MustExit(0)
}
