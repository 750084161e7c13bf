package main

import (
	"errors"
	"os"
	"slices"

	"golang.org/x/sys/unix"

	"halorun/internal/files"
	"halorun/job"
	"halorun/ranks/sink"
)

// stdout writes results, such as tables, JSON and help, to os.Stdout. It keeps the first error,
// because not all callers check for it.
type stdout struct {
	err  error
	used bool
	// needed makes a closed stdout an error. A closed stdout cannot be told from Python's
	// subprocess.DEVNULL, so only commands that are useless without their output set needed.
	needed bool
}

// newStdout returns the stdout for the arguments of the program.
func newStdout(args []string) *stdout {
	return &stdout{needed: len(args) > 1 && slices.Contains([]string{"schema", "man", "completion"}, args[1])}
}

func (s *stdout) Write(b []byte) (int, error) {
	if s.err != nil {
		return 0, s.err
	}
	var n int
	err := errClosed
	if !s.needed || !isClosed() {
		// If the reader has closed stdout, SIGPIPE ends this program here, unless a job runs.
		n, err = os.Stdout.Write(b)
		s.used = true
	}
	if errors.Is(err, unix.EPIPE) {
		s.err = &job.Unread{Err: err}
		return n, s.err
	}
	if err != nil {
		s.err = &sink.Error{Name: "stdout", Err: files.WithoutPath(err)}
	}
	return n, s.err
}

// finish returns the first error of all that was written.
func (s *stdout) finish() error {
	if s.err == nil && s.used {
		return flushStdout()
	}
	return s.err
}

func flushStdout() error {
	if err := files.CheckClose(os.Stdout); err != nil {
		return &sink.Error{Name: "stdout", Err: err}
	}
	return nil
}

// errClosed also names what isClosed takes for a closed stdout.
var errClosed = errors.New("closed, or /dev/null opened for reading and writing; open it only for writing")

// isClosed reports whether stdout was closed when this process started. The Go runtime then opens
// /dev/null for reading and writing in its place. A shell's redirection opens it only for writing,
// but daemons, Python and Node.js open it for both. They usually do so for stderr, too; then nobody
// waits for results or errors, and stdout does not count as closed.
func isClosed() bool { return isReplaced(os.Stdout) && !isReplaced(os.Stderr) }

// isReplaced reports whether f is /dev/null, opened for reading and writing.
func isReplaced(f *os.File) bool {
	var st, null unix.Stat_t
	flags, err := unix.FcntlInt(f.Fd(), unix.F_GETFL, 0)
	return err == nil && flags&unix.O_ACCMODE == unix.O_RDWR && unix.Fstat(int(f.Fd()), &st) == nil &&
		st.Mode&unix.S_IFMT == unix.S_IFCHR && unix.Stat(os.DevNull, &null) == nil && st.Rdev == null.Rdev
}
