package history

import (
	"bufio"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"halorun/internal/platform"
)

const (
	// maxSpool is the size in bytes at which a spool drops further entries.
	maxSpool = 64 << 20
	// maxLine limits the lines that are read. The longest have the reports of thousands of ranks.
	maxLine = 64 << 20

	spoolSuffix = ".jsonl"
	newSuffix   = ".new"
	// temporaryPrefix begins the name of a folder for the spool of a user without a state folder.
	temporaryPrefix = "halorun-history-"
)

// spool is the file to which a launcher writes the items of its job.
type spool struct {
	path   string
	file   *os.File
	length int64 // bytes written
	err    error // the first write error
}

// newSpool creates a spool. Its lock shows that the launcher is alive.
func newSpool(dir, run string) (*spool, error) {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return nil, err
	}
	path := filepath.Join(dir, run+spoolSuffix)
	f, err := os.OpenFile(path+newSuffix, os.O_RDWR|os.O_CREATE|os.O_EXCL|os.O_APPEND, 0o600)
	if err != nil {
		return nil, err
	}
	// Lock before renaming: a spool without a lock would be taken for that of a dead launcher.
	err = platform.Lock(f)
	if err == nil {
		err = os.Rename(f.Name(), path)
	}
	if err != nil {
		f.Close()
		os.Remove(path + newSuffix)
		return nil, err
	}
	return &spool{file: f, path: path}, nil
}

// write appends whole lines. After an error the file may end in an incomplete line; then only
// forced lines are written.
func (s *spool) write(lines []byte, force bool) error {
	if s.err != nil {
		if !force {
			return s.err
		}
		lines = append([]byte{'\n'}, lines...) // ends the incomplete line, which readers skip
	}
	n, err := s.file.Write(lines)
	s.length += int64(n)
	s.err = errors.Join(s.err, err)
	return err
}

// touch updates the modification time for machines that do not see the lock. The time is that of
// the file server.
func (s *spool) touch() { _ = unix.Utimes(s.path, nil) }

// spools returns the runs that have a spool in a folder.
func spools(dir string) (runs []string, err error) {
	entries, err := os.ReadDir(dir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	for _, e := range entries {
		if run, ok := strings.CutSuffix(e.Name(), spoolSuffix); ok && e.Type().IsRegular() {
			runs = append(runs, run)
		}
	}
	return runs, err
}

// spoolReader reads a spool, which may still grow.
type spoolReader struct {
	file    *os.File
	offset  int64 // of the next line
	attempt attemptBuilder
	here    string // name of this machine
	noLocks bool   // the file system has none
	// State of the launcher before the latest lines were read.
	locked bool
	gone   bool      // its process ID is unused on this machine; checked only without locks
	seen   time.Time // last time at which the launcher was known to be alive
}

// lives reports whether the launcher was alive before the latest lines were read. A launcher whose
// lock cannot be seen counts as dead after a long silence.
func (u *spoolReader) lives() bool {
	return u.locked || (u.attempt.Machine != u.here || u.noLocks && !u.gone) && time.Since(u.seen) < silence
}

func openSpool(dir, run string) (*spoolReader, error) {
	f, err := os.OpenFile(filepath.Join(dir, run+spoolSuffix), os.O_RDONLY|unix.O_NONBLOCK, 0)
	if err != nil {
		return nil, err
	}
	u := &spoolReader{file: f, noLocks: platform.LacksLocks(f.Name())}
	u.here, _ = os.Hostname()
	return u, nil
}

// next reads a batch of complete lines. more reports whether it must be called again.
func (u *spoolReader) next() (entries []Entry, more bool, err error) {
	if u.locked, u.seen = platform.IsLocked(u.file), time.Now(); !u.locked {
		st, err := u.file.Stat()
		if err != nil {
			return nil, false, err
		}
		u.seen = st.ModTime()
	}
	pid := u.attempt.PID
	u.gone = u.noLocks && pid > 0 && errors.Is(unix.Kill(pid, 0), unix.ESRCH)
	r := bufio.NewReaderSize(io.NewSectionReader(u.file, u.offset, 1<<62), 64<<10)
	for read := 0; read < batchBytes; {
		b, err := readLine(r)
		if errors.Is(err, io.EOF) {
			// the last line is incomplete: it is still being written, or its launcher was killed
			unchecked := u.noLocks && pid != u.attempt.PID // these lines have named the process
			return entries, unchecked, nil
		}
		if err != nil {
			return entries, false, fmt.Errorf("%s: %w", u.file.Name(), err)
		}
		read += len(b)
		u.offset += int64(len(b))
		l := new(line)
		if json.Unmarshal(b, l) != nil {
			*l = line{} // incomplete because a disk was full
		}
		if e := u.attempt.add(l, len(b)); e != nil {
			entries = append(entries, *e)
		}
	}
	return entries, true, nil
}

// readLine returns a line including its newline. For an incomplete line the error is io.EOF.
func readLine(r *bufio.Reader) ([]byte, error) {
	var all []byte
	for {
		b, err := r.ReadSlice('\n')
		all = append(all, b...)
		if !errors.Is(err, bufio.ErrBufferFull) {
			return all, err
		}
		if len(all) > maxLine {
			return nil, errors.New("a line is too long")
		}
	}
}

func (u *spoolReader) close() { u.file.Close() }
