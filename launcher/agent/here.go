package agent

import (
	"io"
	"os"
	"strings"
	"syscall"

	"halorun/launcher/control"
	"halorun/launcher/process"
)

// launcherDied is the signal that the kernel sends to ranks on the launcher's machine when the
// launcher dies. Its only effect is to continue a stopped rank, which then sees the end of its
// control stream and removes the temporary files.
const launcherDied = syscall.SIGCONT

// Local is the agent on the launcher's machine. It runs in the launcher's process, and uses
// the same protocol as the agents of other hosts.
type Local struct {
	process.Stream // the launcher's end
	stop           func()
	ended          chan struct{} // closed when all ranks have ended
}

// Files are the files of a job on the launcher's machine. Ranks inherit the open ones. If the
// launcher dies, they remove the temporary files in Remove, unless the file Keep exists.
type Files struct {
	Inherited []*os.File
	Remove    []string
	Keep      string
}

// Here starts the agent on the launcher's machine. Its ranks run executable.
func Here(system process.System, k process.Spawner, executable, version string, files Files) (*Local, error) {
	ours, theirs, err := system.SocketPair()
	if err != nil {
		return nil, err
	}
	a := newAgent(control.NewConn(theirs, theirs), system, k, executable)
	a.parentDeath, a.files = launcherDied, files
	h := &Local{Stream: ours, stop: a.launcher.Close, ended: make(chan struct{})}
	go func() {
		defer close(h.ended)
		defer a.launcher.Close()
		_ = a.serve(version) // the launcher has closed the stream and knows why
	}()
	return h, nil
}

func (h *Local) Stdin() io.WriteCloser { return process.HalfClosing{Stream: h.Stream} }
func (h *Local) Stdout() io.ReadCloser { return h.Stream }
func (h *Local) Stderr() io.ReadCloser { return io.NopCloser(strings.NewReader("")) }
func (h *Local) Kill()                 { h.stop() }

func (h *Local) Wait() process.Exit {
	<-h.ended
	return process.Exit{}
}
