//go:build services

package stores

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io/fs"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"halorun/cmd/tests/harness"
	"halorun/internal/storage/cloud/cloudtest"
	"halorun/internal/storage/web/webtest"
	"halorun/job"
)

// evidence is all that jobs have shown to others, by where it was found.
type evidence struct {
	sync.Mutex
	found map[string][]byte
}

func (e *evidence) add(where string, b []byte) {
	e.Lock()
	defer e.Unlock()
	e.found[where] = append(e.found[where], b...)
}

func (e *evidence) addChildren(pid int) {
	for _, child := range harness.ChildrenOf(pid) {
		for _, what := range []string{"cmdline", "environ"} {
			b, _ := os.ReadFile(fmt.Sprintf("/proc/%d/%s", child, what)) // it may have ended
			e.add("a child's "+what, b)
		}
		e.addChildren(child)
	}
}

func (e *evidence) addFiles(dir string) {
	filepath.WalkDir(dir, func(path string, d fs.DirEntry, err error) error {
		if err == nil && d.Type().IsRegular() {
			b, _ := os.ReadFile(path)
			e.add(path, b)
		}
		return nil
	})
}

// TestServiceSecrets searches for keys and signatures in all that good, failing and resumed jobs leave or show.
func TestServiceSecrets(t *testing.T) {
	t.Parallel()
	cloudtest.Each(t, func(t *testing.T, s *cloudtest.Store) {
		s.Put("in.ppm", harness.NoisyImage(400, 400, 1))
		dir, seen := t.TempDir(), &evidence{found: map[string][]byte{}}
		var launcher atomic.Int64
		proxy := &webtest.Server{Choose: func(n int, _ *http.Request) webtest.Fault {
			if pid := launcher.Load(); pid != 0 { // the process that asks is waiting, so it can be looked at
				seen.addChildren(int(pid))
			}
			if n == 0 {
				return webtest.Internal // whose message repeats the signature
			}
			return webtest.None
		}}
		s = s.Behind(proxy)
		run := func(status int, args ...string) {
			t.Helper()
			cmd := harness.Command(t, args...)
			var said bytes.Buffer
			cmd.Dir, cmd.Stdout, cmd.Stderr = dir, &said, &said
			cmd.Env = slices.Concat(os.Environ(), s.Env(), []string{"HALORUN_LOG_DB=" + dir + "/history.db", "HALORUN_NO_HISTORY=false"})
			if err := cmd.Start(); err != nil {
				t.Fatal(err)
			}
			launcher.Store(int64(cmd.Process.Pid))
			cmd.Wait()
			launcher.Store(0)
			if got := cmd.ProcessState.ExitCode(); got != status && (status != -1 || got == 0) {
				t.Fatalf("%v: exit status %d: %s", args, got, &said)
			}
			seen.add("the output of "+args[0], said.Bytes())
			seen.addFiles(dir)
		}
		signed, out := s.SignedURL("in.ppm"), s.Address("out.tif")
		flags := []string{
			"run", "-n", "2", "--report", "report.json", "--log-file", "log", "--verbose", "--progress", "json", "--metrics-file", "metrics",
			"--on-end", "env >> environment", "--checkpoint", "all", "--tile-rows", "50", "--max-restarts", "0", "--compression", "none",
		}
		local := append(slices.Clip(flags), "--checkpoint-dir", dir+"/jobs")

		run(0, append(local, s.Address("in.ppm"), out, "blur")...)
		var r job.Report
		if err := json.Unmarshal(seen.found[dir+"/report.json"], &r); err != nil {
			t.Fatal(err)
		}
		if want := proxy.Counts(); r.Stores != want || r.Hosts[0].Stores != want || r.Launcher.Stores.Requests >= want.Requests {
			t.Errorf("the report counts %+v, of which the launcher %+v; the proxy %+v", r.Stores, r.Launcher.Stores, want)
		}

		const dies = "--inject=kill:rank=1,at=compute,tile=2"
		run(-1, append(local, dies, signed, out, "invert")...)
		run(0, append(local, "--resume", signed, out, "invert")...)
		run(-1, append(flags, "--checkpoint-dir", s.Address("jobs"), dies, signed, out, "gray")...)
		for _, name := range s.List("jobs/") {
			seen.add(name, s.Get(name))
		}
		paired := []string{"--with", "a=" + signed, s.Address("in.ppm"), out, "calc:expr=b1-a[1]"}
		run(-1, slices.Concat(local, []string{dies}, paired)...)
		run(0, slices.Concat(local, []string{"--resume"}, paired)...)
		run(-1, append(local, strings.Replace(signed, "in.ppm", "other.ppm", 1), out, "invert")...)
		run(job.StatusOptions, append(local, signed, out, signed)...)
		run(job.StatusOptions, append(local, signed, s.Address("out.tif?"+signed[strings.Index(signed, "?")+1:]), "invert")...)
		run(job.StatusOptions, "run", "--threads", signed)
		run(0, "run", "--print-job", "-x", "AWS_SECRET_ACCESS_KEY="+s.Secret, "--on-end", "curl '"+signed+"'", signed, out, "invert")
		run(0, "info", "--json", signed)
		run(0, "jobs", "--json", "--checkpoint-dir", s.Address("jobs"))

		secrets := []string{s.Secret}
		for _, r := range proxy.Log() {
			query, _ := url.ParseQuery(r.Query)
			for _, signature := range slices.Concat(query["sig"], query["X-Amz-Signature"]) {
				secrets = append(secrets, signature, url.QueryEscape(signature))
			}
		}
		for _, where := range []string{"a child's environ", dir + "/environment", dir + "/history.db", dir + "/log"} {
			if len(seen.found[where]) == 0 || len(secrets) < 3 {
				t.Errorf("%s was not searched for %d secrets", where, len(secrets))
			}
		}
		for where, b := range seen.found {
			for _, secret := range secrets {
				if at := bytes.Index(b, []byte(secret)); at >= 0 {
					t.Errorf("%s has a secret after %q", where, b[max(0, at-300):at])
					break
				}
			}
		}
	})
}
