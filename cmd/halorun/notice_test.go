package main

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
)

// cloudOf answers a machine with the given name; for "" it knows no name. Its events evict the machine
// that evicted returns.
func cloudOf(name string, evicted func() any) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		switch {
		case !strings.HasSuffix(r.URL.Path, "/name"):
			fmt.Fprintf(w, `{"Events": [{"EventType": "Preempt", "Resources": [%q]}]}`, evicted())
		case name == "":
			http.NotFound(w, r)
		default:
			fmt.Fprint(w, name)
		}
	}
}

// evictWhen returns the URL of a cloud that evicts this machine when due reports true.
func evictWhen(t *testing.T, due func() bool) string {
	s := httptest.NewServer(cloudOf("true", func() any { return fmt.Sprint(due()) }))
	t.Cleanup(s.Close)
	return s.URL
}

func TestNoticeOnHead(t *testing.T) {
	t.Parallel()
	for format, atOnce := range map[string]bool{"jpg": false, "tif": true} {
		f := newFaultyJob(t, format)
		in := testImage(16, 8000, 3)
		f.in, f.want = filepath.Join(f.dir, "in.ppm"), runs(t, in, format, "blur")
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
		if !atOnce && restored(r) == 0 {
			t.Error("no tile was restored")
		}
	}
}

func TestNoticeEndsServer(t *testing.T) {
	t.Parallel()
	var due atomic.Bool
	server := followCommand(t, launchServer(t, t.TempDir(), "-n", "1", "--notice-url", evictWhen(t, due.Load)).cmd)
	server.await("http://", "")
	due.Store(true)
	server.await("Preempt", "")
	server.mustExit(0)
}

// The spare takes over from an evicted host, and the head from the last one.
func TestClusterNotices(t *testing.T) {
	t.Parallel()
	l := newInstalledLab(t, 3)
	var evicted atomic.Value
	evicted.Store("vm-h2")
	for _, h := range []string{"h1", "h2", "h3"} {
		go http.Serve(l.Listen(h, "127.0.0.1:8099"), cloudOf("vm-"+h, evicted.Load))
	}
	job, finish := startSlowJob(t, l, "--host", "h2", "--spare", "h3:2", "--notice-url", "http://127.0.0.1:8099/")
	job.await("h3", "joined")
	job.await("h2", "left")
	evicted.Store("vm-h3")
	job.await("h3", "left")
	finish()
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
	server := followCommand(t, exec.Command(testedProgram(t), "serve", "--listen", "127.0.0.1:0", "--data-dir", t.TempDir(), "--notice-url", cloud.URL+"/events"))
	server.await("notice", "Preempt")
	server.mustExit(0)
}
