package main

import (
	"bufio"
	"bytes"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"halorun/cmd/internal/server"
	"halorun/internal/testutil/testsample"
)

// served is a running server.
type served struct {
	t     testing.TB
	cmd   *exec.Cmd
	url   string
	said  chan string // what it printed after its first line, when it has ended
	token string
}

// serves starts a server with the data folder dir and returns when it answers.
func serves(t testing.TB, dir string, flags ...string) *served {
	t.Helper()
	s := launchServer(t, dir, flags...)
	s.await()
	return s
}

// launchServer starts a server without waiting for it.
func launchServer(t testing.TB, dir string, flags ...string) *served {
	t.Helper()
	s := &served{t: t, said: make(chan string, 1)}
	s.cmd = exec.Command(testedProgram(t), append([]string{"serve", "--listen", "127.0.0.1:0", "--data-dir", dir, "--min-free", "0"}, flags...)...)
	s.cmd.Args[0] = "halorun"
	return s
}

// await starts the server, and reads its address from its first line.
func (s *served) await() {
	s.t.Helper()
	stderr, err := s.cmd.StderrPipe()
	if err == nil {
		err = s.cmd.Start()
	}
	if err != nil {
		s.t.Fatal(err)
	}
	s.t.Cleanup(s.kill)
	lines := bufio.NewReader(stderr)
	first, _ := lines.ReadString('\n')
	found := regexp.MustCompile(`https?://[^ ]+`).FindString(first)
	if found == "" {
		rest, _ := io.ReadAll(lines)
		s.t.Fatalf("no address in %q", first+string(rest))
	}
	s.url = found
	go func() {
		rest, _ := io.ReadAll(lines)
		s.said <- string(rest)
	}()
}

// kill ends the server at once.
func (s *served) kill() {
	_ = s.cmd.Process.Kill()
	_ = s.cmd.Wait()
}

// end ends the server with SIGTERM and returns what it printed.
func (s *served) end() string {
	s.t.Helper()
	if err := s.cmd.Process.Signal(syscall.SIGTERM); err != nil {
		s.t.Fatal(err)
	}
	said := <-s.said
	if err := s.cmd.Wait(); err != nil {
		s.t.Errorf("after SIGTERM: %v; %s", err, said)
	}
	return said
}

// ask sends a request and returns the status and the body of the answer. The error is that of a
// broken connection.
func (s *served) ask(method, path string, body []byte) (int, []byte, error) {
	r, err := http.NewRequestWithContext(s.t.Context(), method, s.url+path, bytes.NewReader(body))
	if err != nil {
		return 0, nil, err
	}
	if s.token != "" {
		r.Header.Set("Authorization", "Bearer "+s.token)
	}
	r.Header.Set("Content-Disposition", `attachment; filename="mine.ppm"`)
	r.Close = true
	answer, err := http.DefaultClient.Do(r)
	if err != nil {
		return 0, nil, err
	}
	defer answer.Body.Close()
	b, err := io.ReadAll(answer.Body)
	return answer.StatusCode, b, err
}

// must is ask for requests that succeed.
func (s *served) must(method, path string, body []byte) []byte {
	s.t.Helper()
	status, b, err := s.ask(method, path, body)
	if err != nil || status/100 != 2 {
		s.t.Fatalf("%s %s: status %d, %v: %.300s", method, path, status, err, b)
	}
	return b
}

// servedJob is what the tests read of a job.
type servedJob struct {
	ID       string
	Finished bool
	Waiting  int
	Images   []struct{ State, Error, Result string } `json:"pictures"`
}

func (s *served) job(path string, body []byte) (j servedJob) {
	s.t.Helper()
	method := "GET"
	if body != nil {
		method = "POST"
	}
	b := s.must(method, path, body)
	if err := json.Unmarshal(b, &j); err != nil {
		s.t.Fatalf("%v in %s", err, b)
	}
	return j
}

// ppm returns an image that depends on the seed.
func ppm(width, height int, seed uint64) []byte {
	rng := rand.New(rand.NewPCG(seed, 11))
	b := fmt.Appendf(nil, "P6\n%d %d\n255\n", width, height)
	for i := range width * height * 3 {
		b = append(b, byte(i/3%width)+byte(rng.IntN(20)))
	}
	return b
}

// runs returns what 'halorun run' makes of an image.
func runs(t *testing.T, in []byte, format string, ops ...string) []byte {
	t.Helper()
	dir := t.TempDir()
	if err := os.WriteFile(dir+"/in", in, 0o666); err != nil {
		t.Fatal(err)
	}
	if err := halorun(t, append([]string{"run", dir + "/in", dir + "/out." + format}, ops...)...).Run(); err != nil {
		t.Fatal(err)
	}
	b, err := os.ReadFile(dir + "/out." + format)
	if err != nil {
		t.Fatal(err)
	}
	return b
}

// TestServeConvert checks that answers are the bytes of 'halorun run', and that errors say nothing
// about the server's files.
func TestServeConvert(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	s := serves(t, dir, "-n", "2")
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
		{ppm(31, 17, 1), "npy", []string{"rotate:angle=90"}},
	} {
		path := "/v1/convert?format=" + c.format
		for _, op := range c.ops {
			path += "&op=" + op
		}
		if got := s.must("POST", path, c.in); !bytes.Equal(got, runs(t, c.in, c.format, c.ops...)) {
			t.Errorf("%s: %d bytes differ from those of 'halorun run'", path, len(got))
		}
	}
	for _, bad := range [][]byte{nil, []byte("not a picture"), photo[:len(photo)/2], ppm(40, 30, 1)[:500]} {
		status, b, err := s.ask("POST", "/v1/convert?op=blur&format=png&strict=true", bad)
		if err != nil || status != http.StatusUnprocessableEntity || !bytes.Contains(b, []byte("mine.ppm")) || bytes.Contains(b, []byte(dir)) || bytes.Contains(b, []byte("work/")) {
			t.Errorf("%d bytes of a picture: status %d, %v: %s", len(bad), status, err, b)
		}
	}
	s.must("GET", "/healthz", nil)
	s.must("GET", "/readyz", nil)
	if said := s.end(); said != "" {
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

func slowImage() []byte { return ppm(500, 400, 1) }

// TestServeLostRank checks that a request succeeds whose rank is killed.
func TestServeLostRank(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	s := serves(t, dir, "-n", "1")
	want := s.must("POST", "/v1/convert?format=png"+slowOps, slowImage())
	answer := make(chan []byte)
	go func() {
		_, b, _ := s.ask("POST", "/v1/convert?format=png"+slowOps, append(slowImage(), 0)) // a byte more, so that it is not known
		answer <- b
	}()
	eventually(t, "the rank works", func() bool { return working(dir) > 0 })
	ranks := childrenOf(s.cmd.Process.Pid)
	if len(ranks) != 1 {
		t.Fatalf("%d ranks", len(ranks))
	}
	if err := syscall.Kill(ranks[0], syscall.SIGKILL); err != nil {
		t.Fatal(err)
	}
	if got := <-answer; !bytes.Equal(got, want) {
		t.Errorf("the answer differs: %.300q", got)
	}
	if said := s.end(); !strings.Contains(said, "rank 0") {
		t.Errorf("the log does not mention the lost rank: %s", said)
	}
}

// TestServeRestart checks that an image waits while all ranks are started again, because they were
// lost more often than the server replaces them.
func TestServeRestart(t *testing.T) {
	t.Parallel()
	s := serves(t, t.TempDir(), "-n", "1", "--max-restarts", "0")
	for _, rank := range childrenOf(s.cmd.Process.Pid) {
		if err := syscall.Kill(rank, syscall.SIGKILL); err != nil {
			t.Fatal(err)
		}
	}
	in := ppm(20, 10, 1)
	id := s.job("/v1/jobs?format=png", in).ID
	eventually(t, "the picture ends", func() bool { return s.job("/v1/jobs/"+id, nil).Finished })
	if got := s.must("GET", "/v1/jobs/"+id+"/pictures/0", nil); !bytes.Equal(got, runs(t, in, "png")) {
		t.Errorf("another result: %.300q", got)
	}
}

// TestServeFullDisk checks that an image waits until there is space for its result.
func TestServeFullDisk(t *testing.T) {
	t.Parallel()
	dir := tmpfs(t, "size=4m")
	s := serves(t, dir+"/data", "-n", "1", "--heartbeat-timeout", "300ms")
	filler := filepath.Join(dir, "filler")
	if err := os.WriteFile(filler, make([]byte, 2<<20), 0o666); err != nil {
		t.Fatal(err)
	}
	const path = "?op=resize:width=1000&format=ppm" // 3 MB
	id := s.job("/v1/jobs"+path, ppm(30, 30, 1)).ID
	if status, b, err := s.ask("POST", "/v1/convert"+path, ppm(30, 30, 2)); status != http.StatusInsufficientStorage {
		t.Errorf("with a full disk: status %d, %v: %.300s", status, err, b)
	}
	if j := s.job("/v1/jobs/"+id, nil); j.Waiting != 1 {
		t.Errorf("with a full disk: %+v", j)
	}
	if err := os.Remove(filler); err != nil {
		t.Fatal(err)
	}
	eventually(t, "the picture ends", func() bool { return s.job("/v1/jobs/"+id, nil).Finished })
	if p := s.job("/v1/jobs/"+id, nil).Images[0]; p.State != "done" {
		t.Errorf("with space: %+v", p)
	}
}

// TestServeSIGTERM checks that the server finishes the images that ranks have begun, and that the
// next server does the others.
func TestServeSIGTERM(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	s := serves(t, dir, "-n", "1")
	var jobs []string
	for i := range 5 {
		jobs = append(jobs, s.job("/v1/jobs?format=png"+slowOps, append(slowImage(), byte(i))).ID)
	}
	eventually(t, "the rank works", func() bool { return working(dir) > 0 })
	s.end()
	s = serves(t, dir, "-n", "2")
	done := 0
	for i, id := range jobs {
		if s.job("/v1/jobs/"+id, nil).Finished {
			done++
		}
		eventually(t, fmt.Sprintf("job %d ends", i), func() bool { return s.job("/v1/jobs/"+id, nil).Finished })
		if p := s.job("/v1/jobs/"+id, nil).Images[0]; p.State != "done" {
			t.Errorf("job %d: %+v", i, p)
		}
	}
	if done == 0 {
		t.Error("the first server finished no picture")
	}
}

// TestServeKills checks that every accepted image ends once, as done or failed, whatever is killed.
func TestServeKills(t *testing.T) {
	t.Parallel()
	seed := testsample.Seed(t)
	rng := rand.New(rand.NewPCG(seed, 12))
	dir := t.TempDir()
	bad := []byte("not a picture")
	want := runs(t, ppm(60, 50, 0), "png", "blur:size=3")
	ended := make(map[string]string) // states by job
	accepted := make(map[string]bool)
	var s *served
	look := func(id string) bool {
		status, b, err := s.ask("GET", "/v1/jobs/"+id, nil)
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
		s = serves(t, dir, "-n", "2", "--heartbeat-timeout", "300ms")
		ranks := childrenOf(s.cmd.Process.Pid)
		if round < rounds-1 {
			time.AfterFunc(time.Duration(rng.IntN(150))*time.Millisecond, func() { // at any moment of the work below
				victims := [][]int{{s.cmd.Process.Pid}, ranks, {ranks[0]}, append(ranks, s.cmd.Process.Pid)}[(int(seed)+round)%4]
				for _, pid := range victims {
					_ = syscall.Kill(pid, syscall.SIGKILL)
				}
			})
		}
		for i := range 25 {
			in := append(ppm(60, 50, 0), fmt.Sprintf("%d %d", round, i)...)
			if i%10 == 9 {
				in = bad
			}
			status, b, err := s.ask("POST", "/v1/jobs?op=blur:size=3&format=png", in)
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
			s.kill()
		}
	}
	for id, good := range accepted {
		eventually(t, "job "+id+" ends", func() bool { return look(id) })
		if good && ended[id] == "done" {
			if got := s.must("GET", "/v1/jobs/"+id+"/pictures/0", nil); !bytes.Equal(got, want) {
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
	first := serves(t, dir, "-n", "1", "--heartbeat-timeout", "500ms")
	id := first.job("/v1/jobs?format=png"+slowOps, slowImage()).ID
	cannotServe(t, "--standby", "--data-dir", dir, "--listen", "127.0.0.1:0") // the folder is in use
	second := launchServer(t, dir, "-n", "1", "--heartbeat-timeout", "500ms", "--standby")
	ready := make(chan struct{})
	go func() {
		defer close(ready)
		second.await()
	}()
	if err := first.cmd.Process.Signal(syscall.SIGSTOP); err != nil {
		t.Fatal(err)
	}
	<-ready
	eventually(t, "the second server finishes the picture", func() bool { return second.job("/v1/jobs/"+id, nil).Finished })
	if err := first.cmd.Process.Signal(syscall.SIGCONT); err != nil {
		t.Fatal(err)
	}
	said := <-first.said
	if err := new(exec.ExitError); !errors.As(first.cmd.Wait(), &err) || !strings.Contains(said, "taken over") {
		t.Errorf("the first server: %v; %s", err, said)
	}
	if p := second.job("/v1/jobs/"+id, nil).Images[0]; p.State != "done" {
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
	s := serves(t, dir+"/data", "-n", "1", "--token-file", tokens)
	if status, b, err := s.ask("POST", "/v1/jobs?op=gray", ppm(9, 9, 1)); status != http.StatusUnauthorized {
		t.Errorf("without a token: status %d, %v: %s", status, err, b)
	}
	s.token = ada
	id := s.job("/v1/jobs?op=gray", ppm(9, 9, 1)).ID
	s.token = bob
	if status, b, err := s.ask("GET", "/v1/jobs/"+id, nil); status != http.StatusNotFound {
		t.Errorf("another client's job: status %d, %v: %s", status, err, b)
	}
	for _, flags := range [][]string{
		{"--listen", "0.0.0.0:0"}, {"--listen", "8080x"}, {"--token-file", dir + "/none"}, {"--token-file", tokens, "--allow-anyone"},
		{"--tls-cert", tokens}, {"--tls-cert", tokens, "--tls-key", tokens}, {"--max-bytes", "x"}, {"--max-ops", "0"}, {"--base-path", "pictures"}, {"extra"},
	} {
		c := halorun(t, append([]string{"serve", "--data-dir", dir + "/other"}, flags...)...)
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
	c := halorun(t, append([]string{"serve"}, flags...)...)
	c.Stderr = &out
	if err := c.Start(); err != nil {
		t.Fatal(err)
	}
	if got := exitCode(t, c); got != exitStart || !strings.Contains(out.String(), fact) || strings.Count(out.String(), "\n") != 1 {
		t.Errorf("serve %v: exit status %d: %s", flags, got, out.String())
	}
}

// TestServePage runs the commands of docs/serve.md.
func TestServePage(t *testing.T) {
	testsample.Need(t, "curl", "python3")
	t.Parallel()
	s := serves(t, t.TempDir(), "-n", "2")
	dir := fixtures(t)
	for _, step := range whole(sessions(t, "../../docs/serve.md")).steps {
		text := strings.NewReplacer("http://127.0.0.1:8080", s.url).Replace(step.text + step.command)
		if step.file != "" {
			if err := os.WriteFile(filepath.Join(dir, step.file), []byte(text), 0o666); err != nil {
				t.Fatal(err)
			}
			continue
		}
		c := exec.Command("bash", "-c", "set -e; "+text)
		c.Dir, c.Env = dir, append(os.Environ(), "PATH="+filepath.Dir(testedProgram(t))+":"+os.Getenv("PATH"))
		if out, err := c.CombinedOutput(); err != nil || !prints(string(out), step.want) {
			t.Errorf("line %d: %s: %v; it printed\n%s", step.line, step.command, err, out)
		}
	}
}
