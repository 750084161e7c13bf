package transport

import (
	"io"
	"strings"
	"sync"
	"time"

	"halorun/launcher/process"
)

// StderrTail keeps the last lines that a program writes to stderr, until Forward is called.
type StderrTail struct {
	mu     sync.Mutex
	lines  []string
	listen func(line string)
	ended  chan struct{}
}

const keptLines = 40

// readStderr reads lines from r until it ends.
func readStderr(r io.Reader) *StderrTail {
	n := &StderrTail{ended: make(chan struct{})}
	go func() {
		defer close(n.ended)
		lines := &process.LineWriter{Emit: func(b []byte) { n.add(strings.TrimRight(string(b), "\r ")) }}
		_, _ = io.Copy(lines, r) // an error ends the stream, too
		lines.Flush()
	}()
	return n
}

func (n *StderrTail) add(line string) {
	n.mu.Lock()
	listen := n.listen
	if line != "" {
		n.lines = append(n.lines, line)
		n.lines = n.lines[max(0, len(n.lines)-keptLines):]
	}
	n.mu.Unlock()
	// An agent's own error is its last line. It becomes the reason for its loss.
	if listen != nil && !isEpilogue(line) && !strings.HasPrefix(line, "halorun: agent: ") {
		listen(line)
	}
}

// Forward calls f with every further line. Earlier lines are dropped: they are a login shell's
// messages.
func (n *StderrTail) Forward(f func(line string)) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.listen, n.lines = f, nil
}

// Text returns the lines. It waits for the end of the stream, but not for long: a descendant of the
// program may keep stderr open.
func (n *StderrTail) Text() []string {
	select {
	case <-n.ended:
	case <-time.After(100 * time.Millisecond):
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.lines
}
