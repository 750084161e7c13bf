package scratch

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"

	"golang.org/x/sys/unix"

	"halorun/internal/files"
	"halorun/internal/notice"
	"halorun/internal/platform"
	"halorun/internal/spill"
)

// Maker creates an empty file for reading and writing, which is deleted when it is closed.
type Maker = func() (*os.File, error)

// In returns a Maker of files in dir. If dir is empty, it uses the host's folder for temporary files.
func In(dir string) Maker {
	return func() (*os.File, error) { return platform.TempFile(Folder(dir)) }
}

// Folder returns the folder that In uses.
func Folder(dir string) string {
	if dir == "" {
		return platform.ScratchFolder()
	}
	return platform.Clean(dir)
}

// InMemory is a Maker of files in memory.
func InMemory() (*os.File, error) { return platform.MemoryFile("in memory") }

// File is a scratch file. Its errors are of type *Error.
type File struct{ file *os.File }

// New creates a scratch file.
func New(make Maker) (*File, error) {
	f, err := make()
	if err != nil {
		if path, ok := errors.AsType[*fs.PathError](err); ok {
			return nil, &Error{Name: path.Path, What: "cannot create it", Err: path.Err}
		}
		return nil, &Error{What: "cannot create it", Err: err}
	}
	return &File{f}, nil
}

// ForAllocator returns the spill.Allocator.Create for a Maker, which may be nil.
func ForAllocator(make Maker) func() (spill.File, error) {
	if make == nil {
		return nil
	}
	return func() (spill.File, error) { return New(make) }
}

// ReadAt implements io.ReaderAt. Callers read only what was written before, so the end of the file
// is an unexpected error.
func (f *File) ReadAt(b []byte, at int64) (int, error) {
	n, err := f.file.ReadAt(b, at)
	if errors.Is(err, io.EOF) {
		err = io.ErrUnexpectedEOF
	}
	return n, f.wrong("reading", len(b), at, err)
}

// WriteAt implements io.WriterAt.
func (f *File) WriteAt(b []byte, at int64) (int, error) {
	n, err := f.file.WriteAt(b, at)
	return n, f.wrong("writing", len(b), at, err)
}

// Descriptor returns the file for another program, which writes it.
func (f *File) Descriptor() *os.File { return f.file }

// Unwritten returns the error of a program that cannot write the file.
func (f *File) Unwritten(err error) error {
	return &Error{Name: f.file.Name(), What: "writing", Err: err}
}

func (f *File) wrong(doing string, n int, at int64, err error) error {
	if err == nil {
		return nil
	}
	err = files.WithoutPath(err)
	return &Error{Name: f.file.Name(), What: fmt.Sprintf("%s %d bytes at byte %d", doing, n, at), Err: err}
}

// Close deletes the file. It does nothing if f is nil.
func (f *File) Close() {
	if f != nil {
		_ = f.file.Close() // the content is no longer needed
	}
}

// Copying is the Error.What of a file that no memory could replace.
const Copying = "cannot copy the image for its reader"

// Error describes a failed operation on a scratch file.
type Error struct {
	Name string
	What string
	Err  error
}

func (e *Error) Error() string { return e.Words().String() }

func (e *Error) Words() notice.Text {
	s := notice.Text("scratch file")
	if e.Name != "" {
		s += " " + notice.Quote(e.Name)
	}
	s = notice.Textf("%s: %s: %v", s, e.What, e.Err)
	full := notice.Text("; free space there, allow more memory, or set option scratch-dir")
	if e.What == Copying {
		full = "; free space there, or set option scratch-dir"
	}
	if remedy := files.InodeRemedy(&fs.PathError{Op: e.What, Path: e.Name, Err: e.Err}); remedy != "" {
		s += notice.Text(remedy) + ", or set option scratch-dir"
	} else if errors.Is(e.Err, unix.ENOSPC) || errors.Is(e.Err, unix.EDQUOT) || errors.Is(e.Err, unix.EFBIG) {
		s += full
	} else if errors.Is(e.Err, fs.ErrNotExist) || errors.Is(e.Err, fs.ErrPermission) {
		s += "; choose another folder with option scratch-dir"
	}
	return s
}

func (e *Error) Unwrap() error { return e.Err }

// Discard gives the disk's space of some bytes back, where the file system can do that.
func (f *File) Discard(at, n int64) { platform.Discard(f.file, at, n) }

// Works reports whether a scratch file can be created. A container may have no folder for it.
func Works(create Maker) bool {
	f, err := New(create)
	f.Close()
	return err == nil
}
