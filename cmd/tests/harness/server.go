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
	Token string

	stderr io.Closer
	said   chan string // what it printed beside its address, when it has ended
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
	s := &Server{T: t, said: make(chan string, 1)}
	s.Cmd = exec.Command(Program(t), append([]string{"serve", "--listen", "127.0.0.1:0", "--data-dir", dir, "--min-free", "0"}, flags...)...)
	s.Cmd.Args[0] = "halorun"
	return s
}

var serving = regexp.MustCompile(`serving (https?://[^ ]+)`)

// Await starts the server, and waits for the line with its address.
func (s *Server) Await() {
	s.T.Helper()
	stderr, err := s.Cmd.StderrPipe()
	if err == nil {
		err = s.Cmd.Start()
	}
	if err != nil {
		s.T.Fatal(err)
	}
	s.stderr = stderr
	s.T.Cleanup(func() {
		killAll(s.Cmd)
		_ = s.Cmd.Wait() // the test may have waited
	})

	defer watch(s.T, s.Cmd, "the address", stderr)()
	lines, before := bufio.NewReader(stderr), ""
	for s.URL == "" {
		line, err := lines.ReadString('\n')
		if found := serving.FindStringSubmatch(line); found != nil {
			s.URL = found[1]
		} else {
			before += line
		}
		if err != nil {
			s.T.Fatalf("no address in %q", before)
		}
	}
	go func() {
		rest, _ := io.ReadAll(lines)
		s.said <- before + string(rest)
	}()
}

// Wait waits for the end of the server, and returns what it printed beside its address.
func (s *Server) Wait() (said string, _ error) {
	defer watch(s.T, s.Cmd, "the end", s.stderr)()
	said = <-s.said
	return said, s.Cmd.Wait()
}

// End ends the server with SIGTERM and returns what it printed.
func (s *Server) End() string {
	s.T.Helper()
	if err := s.Cmd.Process.Signal(syscall.SIGTERM); err != nil {
		s.T.Fatal(err)
	}
	said, err := s.Wait()
	if err != nil {
		s.T.Errorf("after SIGTERM: %v; %s", err, said)
	}
	return said
}

// Kill ends the server at once, but not its children.
func (s *Server) Kill() {
	_ = s.Cmd.Process.Kill()
	_ = s.Cmd.Wait()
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
	answer, err := (&http.Client{Timeout: hangTime}).Do(r)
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
