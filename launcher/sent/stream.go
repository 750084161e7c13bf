package sent

import (
	"bufio"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"

	"halorun/internal/notice"
)

// A receiver writes a list of indexes of Set.Files as JSON, and the sender answers with the content of those files.
// An empty list ends the exchange.

// Serve answers a receiver from the files on the head. The error of a file is a *ReadError.
func (s *Set) Serve(conn io.ReadWriter) error { return s.serve(conn, "") }

// Serve answers a receiver from a complete Copy.
func (c *Copy) Serve(conn io.ReadWriter) error { return c.serve(conn, c.root) }

// ReadError says that a sender cannot read a file.
type ReadError struct{ error }

func (e *ReadError) Unwrap() error { return e.error }

func (s *Set) serve(conn io.ReadWriter, root string) error {
	requests, to := json.NewDecoder(conn), bufio.NewWriterSize(conn, piece)
	for {
		var wanted []uint
		if err := requests.Decode(&wanted); err != nil || len(wanted) == 0 {
			return err
		}
		for _, i := range wanted {
			if i >= uint(len(s.Files)) {
				return fmt.Errorf("a request for file %d of %d", i, len(s.Files))
			}
			if err := s.Files[i].send(to, root); err != nil {
				return cmp.Or[error](to.Flush(), &ReadError{err}) // a bufio.Writer keeps its error
			}
		}
		if err := to.Flush(); err != nil {
			return err
		}
	}
}

func (f File) send(to io.Writer, root string) error {
	file, err := os.Open(root + f.Path)
	if err != nil {
		return notice.Errorf("option send: %w", err)
	}
	defer file.Close()
	// With its ReadFrom, a bufio.Writer would pass large reads on to that of a connection.
	_, err = io.CopyN(struct{ io.Writer }{to}, file, f.Size)
	if errors.Is(err, io.EOF) {
		return changedError(f)
	}
	return err
}

// Receive gets the lacking files from a sender. It calls dial unless the cache has them by now. It returns how many
// bytes it has stored. Finished files stay after an error, which is a *StoreError if another sender would not help.
func (c *Copy) Receive(dial func() (io.ReadWriteCloser, error)) (received int64, err error) {
	if err := c.takeCached(); err != nil || c.Complete() {
		return 0, err
	}
	conn, err := dial()
	if err != nil {
		return 0, err
	}
	defer conn.Close()
	requests := json.NewEncoder(conn)
	// Equal files come in a later round if the file system has no hard links.
	for !c.Complete() {
		wanted := c.wanted()
		if err := requests.Encode(wanted); err != nil {
			return received, err
		}
		for _, i := range wanted {
			if err := c.store(c.Files[i], conn); err != nil {
				return received, err
			}
			at, _ := slices.BinarySearch(c.lacking, i)
			c.lacking, received = slices.Delete(c.lacking, at, at+1), received+c.Files[i].Size
		}
		if err := c.takeCached(); err != nil {
			return received, err
		}
	}
	_ = requests.Encode([]int{}) // the sender ends in any case
	return received, nil
}

// store gives a file its names after it has been verified.
func (c *Copy) store(f File, from io.Reader) error {
	draft := filepath.Join(c.folder.path, "new")
	file, err := os.OpenFile(draft, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return storeError(err)
	}
	defer os.Remove(draft)
	defer file.Close()
	sum, err := copySummed(io.MultiWriter(&syncing{file: file}, &c.meter), from, f.Size)
	if err != nil {
		return err
	}
	if sum != f.Sum {
		return changedError(f)
	}
	if f.Size > smallFile {
		err = file.Sync()
	}
	if err = cmp.Or(err, file.Chmod(f.mode()), file.Close(), os.Chtimes(draft, storedTime, storedTime)); err != nil {
		return storeError(err)
	}
	_ = os.Link(draft, filepath.Join(c.folder.cache, f.key())) // another job was quicker, or there are no hard links
	return cmp.Or(storeError(os.Rename(draft, c.root+f.Path)), c.meter.step())
}

// syncing writes to a file, and syncs it now and then, so that no call takes long enough to look like a hang.
type syncing struct {
	file     *os.File
	unsynced int
}

func (s *syncing) Write(b []byte) (int, error) {
	const most = 128 << 20
	n, err := s.file.Write(b)
	if s.unsynced += n; s.unsynced >= most && err == nil {
		s.unsynced, err = 0, s.file.Sync()
	}
	return n, storeError(err)
}
