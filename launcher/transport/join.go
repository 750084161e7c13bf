package transport

import (
	"context"
	"io"
	"net"
	"strings"
	"time"

	"halorun/hostfiles"
	"halorun/internal/notice"
	"halorun/launcher/control"
	"halorun/launcher/process"
)

// Joined is the Transport to one agent that has connected to the launcher.
type Joined struct{ net.Conn }

func (Joined) IsHere(context.Context, hostfiles.Host) bool { return false }

// Reach goes on when the job ends, so that the agent can be told. It would take a closed connection
// for a failure.
func (j Joined) Reach(ctx context.Context, s *Setup, h hostfiles.Host) (*Agent, error) {
	return s.Greet(context.WithoutCancel(ctx), h.Name, connected(j), s.Timeout)
}

// declineTime is how long an agent may take to read that it is not needed.
const declineTime = time.Second

// Decline tells the agent to end, instead of Reach. why is "" if the job has ended.
func (j Joined) Decline(why string) {
	defer j.Close()
	_ = j.SetDeadline(time.Now().Add(declineTime))
	_ = control.NewConn(j, j).Send(&control.Stop{Refused: notice.Quote(why)}) // the agent may be gone
	_, _ = io.Copy(io.Discard, j)
}

// connected is a connection as a process.Program.
type connected struct{ net.Conn }

func (c connected) Stdin() io.WriteCloser { return c.Conn }
func (c connected) Stdout() io.ReadCloser { return c.Conn }
func (c connected) Stderr() io.ReadCloser { return io.NopCloser(strings.NewReader("")) }
func (c connected) Kill()                 { c.Close() }
func (c connected) Wait() process.Exit    { return process.Exit{Status: Broken} }
