package files

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"

	"golang.org/x/sys/unix"

	"halorun/internal/platform"
)

// descriptorOf returns the number of this process's open file that a name such as /dev/stdout stands for, if opening
// the name would not continue that stream. That is so for a regular file, and for a socket.
func descriptorOf(name string) (fd int, ok bool) {
	for range 8 { // links; a container's log may be one
		if number, ok := platform.DescriptorIn(name); ok {
			var st unix.Stat_t
			fd, err := strconv.Atoi(number)
			flags, _ := unix.FcntlInt(uintptr(fd), unix.F_GETFL, 0)
			isWritable := err == nil && unix.Fstat(fd, &st) == nil && flags&unix.O_ACCMODE != unix.O_RDONLY
			return fd, isWritable && (st.Mode&unix.S_IFMT == unix.S_IFREG || st.Mode&unix.S_IFMT == unix.S_IFSOCK)
		}
		to, err := os.Readlink(name)
		if err != nil {
			break
		}
		if !filepath.IsAbs(to) {
			to = filepath.Join(filepath.Dir(name), to)
		}
		name = to
	}
	return 0, false
}

// IsRedirected reports whether a name stands for an open stream, although it leads to a file. What is written there follows
// the stream's earlier bytes, and nothing replaces the file.
func IsRedirected(name string) bool {
	_, ok := descriptorOf(name)
	return ok
}

// OpenOutput is os.OpenFile, but continues a stream that IsRedirected.
func OpenOutput(name string, flag int) (*os.File, error) {
	fd, ok := descriptorOf(name)
	if !ok || flag&unix.O_ACCMODE == unix.O_RDONLY {
		return os.OpenFile(name, flag, 0o666)
	}
	own, err := unix.FcntlInt(uintptr(fd), unix.F_DUPFD_CLOEXEC, 3)
	if err != nil {
		return nil, &fs.PathError{Op: "open", Path: name, Err: err}
	}
	return os.NewFile(uintptr(own), name), nil
}

// OpenStream opens a FIFO or device. Opening a FIFO waits until another process opens its other
// end.
func OpenStream(ctx context.Context, path string, flag int) (*os.File, error) {
	type opened struct {
		f   *os.File
		err error
	}
	done := make(chan opened, 1)
	go func() {
		f, err := OpenOutput(path, flag)
		done <- opened{f, err}
	}()
	select {
	case o := <-done:
		return o.f, o.err
	case <-ctx.Done():
		return nil, context.Cause(ctx)
	}
}

// Create opens a file for writing and truncates it, or opens a stream. A stream is closed when ctx
// ends, unless stop was called before. So a slow reader cannot delay the end of a job.
func Create(ctx context.Context, path string) (f *os.File, stop func(), err error) {
	if st, err := os.Stat(path); err == nil && !st.Mode().IsRegular() {
		f, err := OpenStream(ctx, path, os.O_WRONLY)
		if err != nil {
			return nil, nil, err
		}
		closes := context.AfterFunc(ctx, func() { f.Close() })
		return f, func() { closes() }, nil
	}
	f, err = OpenOutput(path, os.O_WRONLY|os.O_CREATE|os.O_TRUNC)
	return f, func() {}, err
}

// PutStream is like Put, but also writes to a stream, until ctx ends.
func (p *Pending) PutStream(ctx context.Context, b []byte) error {
	if p.Regular() {
		return p.Put(b)
	}
	return writeStream(ctx, p.Path(), b)
}

// writeStream writes b to a FIFO or device.
func writeStream(ctx context.Context, path string, b []byte) error {
	f, err := OpenStream(ctx, path, os.O_WRONLY)
	if err != nil {
		return err
	}
	defer context.AfterFunc(ctx, func() { f.Close() })()
	_, err = f.Write(b)
	if ctx.Err() != nil {
		err = context.Cause(ctx)
	}
	return errors.Join(err, f.Close())
}
