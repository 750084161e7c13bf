package main

import (
	"bytes"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"halorun/cmd/internal/server"
	"halorun/cmd/tests/harness"
	"halorun/internal/testutil/testsample"
)

// servedJob is what the tests read of a job.
type servedJob struct {
	ID       string
	Finished bool
	Waiting  int
	Images   []struct{ State, Error, Result string } `json:"pictures"`
}

func submit(s *harness.Server, path string, body []byte) (j servedJob) {
	s.T.Helper()
	method := "GET"
	if body != nil {
		method = "POST"
	}
	b := s.Must(method, path, body)
	if err := json.Unmarshal(b, &j); err != nil {
		s.T.Fatalf("%v in %s", err, b)
	}
	return j
}

// TestServeConvert checks that answers are the bytes of 'halorun run', and that errors say nothing
// about the server's files.
func TestServeConvert(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	s := harness.Serve(t, dir, "-n", "2")
	photo, err := os.ReadFile("../../testdata/rocket.jpg")
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		in     []byte
		format string
		ops    []string
	}{
		{photo, "jpg", []string{"blur:size=5", "edges"}},
		{photo, "png", nil},
		{photo, "tif", []string{"resize:width=100", "gray"}},
		{append(slices.Clone(photo), 0), "png", []string{"trim", "invert"}},
		{harness.NoisyImage(31, 17, 1), "npy", []string{"rotate:angle=90"}},
	} {
		path := "/v1/convert?format=" + c.format
		for _, op := range c.ops {
			path += "&op=" + op
		}
		if got := s.Must("POST", path, c.in); !bytes.Equal(got, harness.ResultOf(t, c.in, c.format, c.ops...)) {
			t.Errorf("%s: %d bytes differ from those of 'halorun run'", path, len(got))
		}
	}
	for _, bad := range [][]byte{nil, []byte("not a picture"), photo[:len(photo)/2], harness.NoisyImage(40, 30, 1)[:500]} {
		status, b, err := s.Ask("POST", "/v1/convert?op=blur&format=png&strict=true", bad)
		if err != nil || status != http.StatusUnprocessableEntity || !bytes.Contains(b, []byte("mine.ppm")) || bytes.Contains(b, []byte(dir)) || bytes.Contains(b, []byte("work/")) {
			t.Errorf("%d bytes of a picture: status %d, %v: %s", len(bad), status, err, b)
		}
	}
	s.Must("GET", "/healthz", nil)
	s.Must("GET", "/readyz", nil)
	if said := s.End(); said != "" {
		t.Errorf("the server printed %s", said)
	}
	if left, _ := filepath.Glob(dir + "/work/*"); left != nil {
		t.Errorf("files are left: %v", left)
	}
}

// working returns the number of results that ranks are writing.
func working(dir string) int {
	all, _ := filepath.Glob(filepath.Join(dir, "work", "ranks-*", "m*"))
	return len(all)
}

// slowOps take some seconds for slowImage, so that a test can interfere.
var slowOps = strings.Repeat("&op=median:size=15", 4)

func slowImage() []byte { return harness.NoisyImage(500, 400, 1) }

// TestServeLostRank checks that a request succeeds whose rank is killed.
func TestServeLostRank(t *testing.T) {
	testsample.Linux(t)
	t.Parallel()
	dir := t.TempDir()
	s := harness.Serve(t, dir, "-n", "1")
	want := s.Must("POST", "/v1/convert?format=png"+slowOps, slowImage())
	answer := make(chan []byte)
	go func() {
		_, b, _ := s.Ask("POST", "/v1/convert?format=png"+slowOps, append(slowImage(), 0)) // a byte more, so that it is not known
		answer <- b
	}()
	harness.Eventually(t, "the rank works", func() bool { return working(dir) > 0 })
	ranks := harness.ChildrenOf(s.Cmd.Process.Pid)
	if len(ranks) != 1 {
		t.Fatalf("%d ranks", len(ranks))
	}
	if err := syscall.Kill(ranks[0], syscall.SIGKILL); err != nil {
		t.Fatal(err)
	}
	if got := <-answer; !bytes.Equal(got, want) {
		t.Errorf("the answer differs: %.300q", got)
	}
	if said := s.End(); !strings.Contains(said, "rank 0") {
		t.Errorf("the log does not mention the lost rank: %s", said)
	}
}

// TestServeRestart checks that an image waits while all ranks are started again, because they were
// lost more often than the server replaces them.
func TestServeRestart(t *testing.T) {
	testsample.Linux(t)
	t.Parallel()
	s := harness.Serve(t, t.TempDir(), "-n", "1", "--max-restarts", "0")
	for _, rank := range harness.ChildrenOf(s.Cmd.Process.Pid) {
		if err := syscall.Kill(rank, syscall.SIGKILL); err != nil {
			t.Fatal(err)
		}
	}
	in := harness.NoisyImage(20, 10, 1)
	id := submit(s, "/v1/jobs?format=png", in).ID
	harness.Eventually(t, "the picture ends", func() bool { return submit(s, "/v1/jobs/"+id, nil).Finished })
	if got := s.Must("GET", "/v1/jobs/"+id+"/pictures/0", nil); !bytes.Equal(got, harness.ResultOf(t, in, "png")) {
		t.Errorf("another result: %.300q", got)
	}
}

// TestServeFullDisk checks that an image waits until there is space for its result.
func TestServeFullDisk(t *testing.T) {
	t.Parallel()
	dir := tmpfs(t, "size=4m")
	s := harness.Serve(t, dir+"/data", "-n", "1", "--heartbeat-timeout", "300ms")
	filler := filepath.Join(dir, "filler")
	if err := os.WriteFile(filler, make([]byte, 2<<20), 0o666); err != nil {
		t.Fatal(err)
	}
	const path = "?op=resize:width=1000&format=ppm" // 3 MB
	id := submit(s, "/v1/jobs"+path, harness.NoisyImage(30, 30, 1)).ID
	if status, b, err := s.Ask("POST", "/v1/convert"+path, harness.NoisyImage(30, 30, 2)); status != http.StatusInsufficientStorage {
		t.Errorf("with a full disk: status %d, %v: %.300s", status, err, b)
	}
	if j := submit(s, "/v1/jobs/"+id, nil); j.Waiting != 1 {
		t.Errorf("with a full disk: %+v", j)
	}
	if err := os.Remove(filler); err != nil {
		t.Fatal(err)
	}
	harness.Eventually(t, "the picture ends", func() bool { return submit(s, "/v1/jobs/"+id, nil).Finished })
	if p := submit(s, "/v1/jobs/"+id, nil).Images[0]; p.State != "done" {
		t.Errorf("with space: %+v", p)
	}
}

// TestServeSIGTERM checks that the server finishes the images that ranks have begun, and that the
// next server does the others.
func TestServeSIGTERM(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	s := harness.Serve(t, dir, "-n", "1")
	var jobs []string
	for i := range 5 {
		jobs = append(jobs, submit(s, "/v1/jobs?format=png"+slowOps, append(slowImage(), byte(i))).ID)
	}
	harness.Eventually(t, "the rank works", func() bool { return working(dir) > 0 })
	s.End()
	s = harness.Serve(t, dir, "-n", "2")
	done := 0
	for i, id := range jobs {
		if submit(s, "/v1/jobs/"+id, nil).Finished {
			done++
		}
		harness.Eventually(t, fmt.Sprintf("job %d ends", i), func() bool { return submit(s, "/v1/jobs/"+id, nil).Finished })
		if p := submit(s, "/v1/jobs/"+id, nil).Images[0]; p.State != "done" {
			t.Errorf("job %d: %+v", i, p)
		}
	}
	if done == 0 {
		t.Error("the first server finished no picture")
	}
}

// TestServeKills checks that every accepted image ends once, as done or failed, whatever is killed.
func TestServeKills(t *testing.T) {
	testsample.Linux(t)
	testsample.Slow(t)
	t.Parallel()
	seed := testsample.Seed(t)
	rng := rand.New(rand.NewPCG(seed, 12))
	dir := t.TempDir()
	bad := []byte("not a picture")
	want := harness.ResultOf(t, harness.NoisyImage(60, 50, 0), "png", "blur:size=3")
	ended := make(map[string]string) // states by job
	accepted := make(map[string]bool)
	var s *harness.Server
	look := func(id string) bool {
		status, b, err := s.Ask("GET", "/v1/jobs/"+id, nil)
		var j servedJob
		if err != nil {
			return false // it was killed
		}
		if json.Unmarshal(b, &j) != nil || status != 200 {
			t.Fatalf("job %s was lost: status %d: %s", id, status, b)
		}
		if !j.Finished {
			return false
		}
		now := j.Images[0].State
		if before := ended[id]; before != "" && before != now {
			t.Errorf("job %s was %s and is %s", id, before, now)
		}
		ended[id] = now
		if good := accepted[id]; good != (now == "done") && !(good && strings.Contains(j.Images[0].Error, "rank")) {
			t.Errorf("job %s: %+v", id, j.Images[0])
		}
		return true
	}
	const rounds = 6
	for round := range rounds {
		s = harness.Serve(t, dir, "-n", "2", "--heartbeat-timeout", "300ms")
		ranks := harness.ChildrenOf(s.Cmd.Process.Pid)
		if round < rounds-1 {
			time.AfterFunc(time.Duration(rng.IntN(150))*time.Millisecond, func() { // at any moment of the work below
				victims := [][]int{{s.Cmd.Process.Pid}, ranks, {ranks[0]}, append(ranks, s.Cmd.Process.Pid)}[(int(seed)+round)%4]
				for _, pid := range victims {
					_ = syscall.Kill(pid, syscall.SIGKILL)
				}
			})
		}
		for i := range 25 {
			in := append(harness.NoisyImage(60, 50, 0), fmt.Sprintf("%d %d", round, i)...)
			if i%10 == 9 {
				in = bad
			}
			status, b, err := s.Ask("POST", "/v1/jobs?op=blur:size=3&format=png", in)
			var j servedJob
			if err == nil && status == http.StatusAccepted && json.Unmarshal(b, &j) == nil {
				accepted[j.ID] = i%10 != 9
			} else if err == nil && status != http.StatusUnprocessableEntity {
				t.Fatalf("status %d: %s", status, b)
			}
		}
		for id := range ended {
			look(id)
		}
		if round < rounds-1 {
			s.Kill()
		}
	}
	for id, good := range accepted {
		harness.Eventually(t, "job "+id+" ends", func() bool { return look(id) })
		if good && ended[id] == "done" {
			if got := s.Must("GET", "/v1/jobs/"+id+"/pictures/0", nil); !bytes.Equal(got, want) {
				t.Errorf("job %s: another result", id)
			}
		}
	}
	if len(accepted) < 25 {
		t.Errorf("only %d pictures were accepted", len(accepted))
	}
}

// TestServeStandby checks that a second server takes over from one that is silent, which then writes
// nothing more.
func TestServeStandby(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	first := harness.Serve(t, dir, "-n", "1", "--heartbeat-timeout", "500ms")
	id := submit(first, "/v1/jobs?format=png"+slowOps, slowImage()).ID
	cannotServe(t, "--standby", "--data-dir", dir, "--listen", "127.0.0.1:0") // the folder is in use
	second := harness.NewServer(t, dir, "-n", "1", "--heartbeat-timeout", "500ms", "--standby")
	ready := make(chan struct{})
	go func() {
		defer close(ready)
		second.Await()
	}()
	if err := first.Cmd.Process.Signal(syscall.SIGSTOP); err != nil {
		t.Fatal(err)
	}
	<-ready
	harness.Eventually(t, "the second server finishes the picture", func() bool { return submit(second, "/v1/jobs/"+id, nil).Finished })
	if err := first.Cmd.Process.Signal(syscall.SIGCONT); err != nil {
		t.Fatal(err)
	}
	if said, err := first.Wait(); !errors.As(err, new(*exec.ExitError)) || !strings.Contains(said, "taken over") {
		t.Errorf("the first server: %v; %s", err, said)
	}
	if p := submit(second, "/v1/jobs/"+id, nil).Images[0]; p.State != "done" {
		t.Errorf("the picture: %+v", p)
	}
}

// TestServeClients checks who may use a server.
func TestServeClients(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	tokens := filepath.Join(dir, "tokens")
	const ada, bob = "a-secret-of-ada-0123", "a-secret-of-bob-0123"
	if err := os.WriteFile(tokens, []byte("ada "+ada+"\nbob "+bob+"\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	s := harness.Serve(t, dir+"/data", "-n", "1", "--token-file", tokens)
	if status, b, err := s.Ask("POST", "/v1/jobs?op=gray", harness.NoisyImage(9, 9, 1)); status != http.StatusUnauthorized {
		t.Errorf("without a token: status %d, %v: %s", status, err, b)
	}
	if status, b, err := s.Ask("GET", "/v1/jobs", nil); status != http.StatusUnauthorized {
		t.Errorf("the list without a token: status %d, %v: %s", status, err, b)
	}
	s.Token = ada
	id := submit(s, "/v1/jobs?op=gray", harness.NoisyImage(9, 9, 1)).ID
	s.Token = bob
	if status, b, err := s.Ask("GET", "/v1/jobs/"+id, nil); status != http.StatusNotFound {
		t.Errorf("another client's job: status %d, %v: %s", status, err, b)
	}
	for _, flags := range [][]string{
		{"--listen", "0.0.0.0:0"}, {"--listen", "8080x"}, {"--token-file", dir + "/none"}, {"--token-file", tokens, "--allow-anyone"},
		{"--tls-cert", tokens}, {"--tls-cert", tokens, "--tls-key", tokens}, {"--max-bytes", "x"}, {"--max-ops", "0"}, {"--base-path", "pictures"}, {"extra"},
	} {
		c := harness.Command(t, append([]string{"serve", "--data-dir", dir + "/other"}, flags...)...)
		if err := c.Start(); err != nil {
			t.Fatal(err)
		}
		if got := exitCode(t, c); got != exitUsage {
			t.Errorf("%v: exit status %d", flags, got)
		}
	}
}

// TestServeWelcome checks that the first line begins with the address, and says who has access.
func TestServeWelcome(t *testing.T) {
	t.Parallel()
	tokens, err := server.ParseTokens([]byte("ada a-secret-of-ada-0123"))
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		listen, bound string
		config        server.Config
		url, access   string
	}{
		{"127.0.0.1:0", "127.0.0.1:8080", server.Config{}, "http://127.0.0.1:8080", "every user of this machine has access"},
		{"127.0.0.1:0", "127.0.0.1:8080", server.Config{Tokens: tokens, BasePath: "/pictures"}, "http://127.0.0.1:8080/pictures", "log in with a token"},
		{"0.0.0.0:80", "[::]:80", server.Config{TLS: new(tls.Config)}, "https://localhost:80", "everybody who reaches this address has access"},
		{"0.0.0.0:80", "[::]:80", server.Config{Names: []string{"pictures.example"}, Tokens: tokens}, "http://pictures.example:80", "log in with a token"},
	} {
		s := serveOptions{address: c.listen, dir: "/data", config: c.config}
		got := s.welcome(c.bound)
		if !strings.HasPrefix(got, "serving "+c.url+" ") || !strings.Contains(got, "open "+c.url+" in a browser") || !strings.Contains(got, c.access) || strings.Contains(got, "\n") {
			t.Errorf("%s: %s", c.bound, got)
		}
	}
}

// TestServeCannotStart checks that the server says which port or folder it cannot use, and why.
func TestServeCannotStart(t *testing.T) {
	t.Parallel()
	busy, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer busy.Close()
	dir, port := t.TempDir(), busy.Addr().String()
	file := filepath.Join(dir, "file")
	if err := os.WriteFile(file, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	cannotServe(t, "--listen "+port, "--listen", port, "--data-dir", dir)
	cannotServe(t, "--data-dir: open "+file, "--listen", "127.0.0.1:0", "--data-dir", file)
	cannotServe(t, "--index: "+file, "--listen", "127.0.0.1:0", "--data-dir", dir, "--index", file)
}

// cannotServe checks that a server with the flags does not start, and says why in a line with the
// given fact.
func cannotServe(t *testing.T, fact string, flags ...string) {
	t.Helper()
	var out bytes.Buffer
	c := harness.Command(t, append([]string{"serve"}, flags...)...)
	c.Stderr = &out
	if err := c.Start(); err != nil {
		t.Fatal(err)
	}
	if got := exitCode(t, c); got != exitStart || !strings.Contains(out.String(), fact) || strings.Count(out.String(), "\n") != 1 {
		t.Errorf("serve %v: exit status %d: %s", flags, got, out.String())
	}
}
