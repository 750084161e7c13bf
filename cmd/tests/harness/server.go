package harness

import (
	"bufio"
	"bytes"
	"io"
	"net/http"
	"os/exec"
	"regexp"
	"syscall"
	"testing"
)

// Server is a running server.
type Server struct {
	T     testing.TB
	Cmd   *exec.Cmd
	URL   string
	Said  chan string // what it printed after its first line, when it has ended
	Token string
}

// Serve starts a server with the data folder dir and returns when it answers.
func Serve(t testing.TB, dir string, flags ...string) *Server {
	t.Helper()
	s := NewServer(t, dir, flags...)
	s.Await()
	return s
}

// NewServer starts a server without waiting for it.
func NewServer(t testing.TB, dir string, flags ...string) *Server {
	t.Helper()
	s := &Server{T: t, Said: make(chan string, 1)}
	s.Cmd = exec.Command(Program(t), append([]string{"serve", "--listen", "127.0.0.1:0", "--data-dir", dir, "--min-free", "0"}, flags...)...)
	s.Cmd.Args[0] = "halorun"
	return s
}

// Await starts the server, and reads its address from its first line.
func (s *Server) Await() {
	s.T.Helper()
	stderr, err := s.Cmd.StderrPipe()
	if err == nil {
		err = s.Cmd.Start()
	}
	if err != nil {
		s.T.Fatal(err)
	}
	s.T.Cleanup(s.Kill)
	lines := bufio.NewReader(stderr)
	first, _ := lines.ReadString('\n')
	found := regexp.MustCompile(`https?://[^ ]+`).FindString(first)
	if found == "" {
		rest, _ := io.ReadAll(lines)
		s.T.Fatalf("no address in %q", first+string(rest))
	}
	s.URL = found
	go func() {
		rest, _ := io.ReadAll(lines)
		s.Said <- string(rest)
	}()
}

// Kill ends the server at once.
func (s *Server) Kill() {
	_ = s.Cmd.Process.Kill()
	_ = s.Cmd.Wait()
}

// End ends the server with SIGTERM and returns what it printed.
func (s *Server) End() string {
	s.T.Helper()
	if err := s.Cmd.Process.Signal(syscall.SIGTERM); err != nil {
		s.T.Fatal(err)
	}
	said := <-s.Said
	if err := s.Cmd.Wait(); err != nil {
		s.T.Errorf("after SIGTERM: %v; %s", err, said)
	}
	return said
}

// Ask sends a request and returns the status and the body of the answer. The error is that of a
// broken connection.
func (s *Server) Ask(method, path string, body []byte) (int, []byte, error) {
	r, err := http.NewRequestWithContext(s.T.Context(), method, s.URL+path, bytes.NewReader(body))
	if err != nil {
		return 0, nil, err
	}
	if s.Token != "" {
		r.Header.Set("Authorization", "Bearer "+s.Token)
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

// Must is Ask for requests that succeed.
func (s *Server) Must(method, path string, body []byte) []byte {
	s.T.Helper()
	status, b, err := s.Ask(method, path, body)
	if err != nil || status/100 != 2 {
		s.T.Fatalf("%s %s: status %d, %v: %.300s", method, path, status, err, b)
	}
	return b
}
