package local

import (
	"cmp"
	"context"
	"errors"
	"io"
	"io/fs"
	"math"
	"os"
	"sync"
	"sync/atomic"
	"syscall"

	"golang.org/x/sys/unix"

	"halorun/internal/byterange"
	"halorun/internal/files"
	"halorun/internal/platform"
	"halorun/internal/rowbuf"
	"halorun/internal/storage"
)

// File is an open file as a storage.Object and storage.Writer. It never moves the file's position.
type File struct {
	file *os.File
	pin  atomic.Pointer[pin]
	read stretches

	// Share sets these where hosts cache pages.
	pages    *pageWriter
	uncached *os.File

	once   sync.Once
	mapped []byte
	mapErr error
}

// Of returns f as a File. Closing one closes the other.
func Of(f *os.File) *File { return &File{file: f} }

// Read returns f as a storage.File.
func Read(ctx context.Context, f *os.File) storage.File {
	return storage.File{Context: ctx, Object: Of(f)}
}

// Stat implements storage.Object.
func (f *File) Stat(ctx context.Context) (storage.Info, error) {
	st, err := f.file.Stat()
	switch err = cmp.Or(context.Cause(ctx), err); {
	case err != nil:
		return storage.Info{}, err
	case st.IsDir():
		return storage.Info{}, errors.New("this is a folder, not a file")
	}
	changed := platform.ChangeTime(st).UnixNano()
	return storage.Info{Name: f.file.Name(), Size: st.Size(), Version: VersionOf(st), ChangeTime: changed}, nil
}

// VersionOf returns the version of a file or folder.
func VersionOf(st fs.FileInfo) storage.Version {
	sys := st.Sys().(*syscall.Stat_t)
	return storage.Version{Boot: platform.Boot(), Device: uint64(sys.Dev), Inode: sys.Ino, ModTime: st.ModTime().UnixNano()}
}

// ReadAt implements storage.Object.
func (f *File) ReadAt(ctx context.Context, at int64, bufs ...[]byte) (int, error) {
	if !storage.IsSample(ctx) && f.read.isScattered(at, rowbuf.Length(bufs)) {
		requestStretch(f.file, at)
	}
	n, err := f.transfer(ctx, at, bufs, f.file.ReadAt, platform.ReadVectors)
	if p := f.pin.Load(); p != nil && err != io.EOF && files.IsFault(err) {
		p.fault.Store(new(err))
	}
	if failure := f.Failure(); failure != nil {
		return 0, failure
	}
	return n, err
}

// WriteAt implements storage.Writer.
func (f *File) WriteAt(ctx context.Context, at int64, bufs ...[]byte) error {
	if f.pages != nil && ctx.Err() == nil {
		return f.pages.writeAt(at, joined(bufs))
	}
	_, err := f.transfer(ctx, at, bufs, f.file.WriteAt, platform.WriteVectors)
	return err
}

// maxVectors is the kernel's limit on the number of buffers per call (IOV_MAX).
const maxVectors = 1024

// transfer reads or writes buffers. If they are contiguous in memory, it uses a single plain call.
func (f *File) transfer(ctx context.Context, at int64, bufs [][]byte, plain func([]byte, int64) (int, error), vector func(int, [][]byte, int64) (int, error)) (done int, err error) {
	if ctx.Err() != nil {
		return 0, context.Cause(ctx)
	}
	if bufs = joined(bufs); len(bufs) == 1 {
		return plain(bufs[0], at)
	}
	for len(bufs) > 0 {
		n, err := vector(int(f.file.Fd()), bufs[:min(len(bufs), maxVectors)], at+int64(done))
		switch {
		case errors.Is(err, unix.EINTR):
			continue
		case err != nil:
			return done, err
		case n == 0:
			return done, io.EOF
		}
		for done += n; n > 0 && n >= len(bufs[0]); bufs = bufs[1:] {
			n -= len(bufs[0])
		}
		if n > 0 {
			bufs[0] = bufs[0][n:]
		}
	}
	return done, nil
}

// joined returns a list without empty buffers, in which those that follow each other in memory are one.
func joined(bufs [][]byte) (all [][]byte) {
	if len(bufs) == 1 {
		return bufs
	}
	var last []byte
	for _, b := range bufs {
		switch n := len(last); {
		case len(b) == 0:
		case n+len(b) <= cap(last) && &last[:n+1][n] == &b[0]:
			last = last[:n+len(b)]
			all[len(all)-1] = last
		default:
			last, all = b, append(all, b)
		}
	}
	return all
}

// ReadAhead asks the kernel to read the first n bytes in the background.
func (f *File) ReadAhead(n int64) { platform.ReadAhead(f.file, 0, n) }

// Map implements storage.Mapper.
func (f *File) Map() ([]byte, error) {
	f.once.Do(func() {
		var st os.FileInfo
		if st, f.mapErr = f.file.Stat(); f.mapErr == nil {
			f.mapped, f.mapErr = unix.Mmap(int(f.file.Fd()), 0, int(st.Size()), unix.PROT_READ, unix.MAP_SHARED)
		}
	})
	return f.mapped, f.mapErr
}

// Reset implements storage.Writer.
func (f *File) Reset(ctx context.Context) error {
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	if f.pages != nil {
		f.pages.drop(byterange.Range{To: math.MaxInt64})
	}
	return f.file.Truncate(0)
}

// Sync implements storage.Writer. After an error the kernel marks the unwritten pages as clean, so Sync
// also drops them from the cache. Otherwise a reader could take them for written.
func (f *File) Sync(ctx context.Context) error {
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	sync := func() error { return SyncFile(f.file) }
	if f.pages != nil {
		sync = f.pages.flush
	}
	err := sync()
	if err != nil {
		platform.DropCache(f.file)
	}
	return err
}

// SyncFile is the call in File.Sync that the simulation replaces, to know what a power cut would leave.
var SyncFile = (*os.File).Sync

// Share implements storage.Writer. Behind FUSE may be an object store, which keeps only the version of
// the last host that closes the file.
func (f *File) Share() bool {
	disk, err := platform.DiskOf(f.file)
	if err != nil || disk.FUSE {
		return false
	}
	if !disk.Incoherent {
		return true
	}
	if f.uncached, err = platform.OpenUncached(f.file.Name()); err != nil {
		return false
	}
	whole := f.uncached // other clients may widen a write beyond its pages
	if disk.NFS {
		whole = f.file
	}
	f.pages = newPageWriter(whole, f.uncached, os.Getpagesize())
	return true
}

// HasOneWriter reports whether even the other processes of this host must not write the file.
func (f *File) HasOneWriter() bool {
	disk, _ := platform.DiskOf(f.file)
	return disk.Bucket
}

// Flush makes the written bytes outlast this process.
func (f *File) Flush() error {
	if f.pages == nil {
		return nil
	}
	return f.pages.flush()
}

// Close closes the file.
func (f *File) Close() error {
	if f.mapped != nil {
		_ = unix.Munmap(f.mapped) // fails only for other memory
		f.mapped = nil
	}
	if f.pages != nil {
		return cmp.Or(f.Flush(), f.uncached.Close(), f.file.Close())
	}
	return f.file.Close()
}

// Stream returns a writer that ignores offsets, and so must get its parts in order. It is for pipes,
// devices, and files that another program has opened.
func Stream(f *os.File) storage.Writer { return stream{Of(f)} }

type stream struct{ *File }

func (s stream) WriteAt(ctx context.Context, _ int64, bufs ...[]byte) error {
	err := context.Cause(ctx)
	for bufs = joined(bufs); err == nil && len(bufs) > 0; bufs = bufs[1:] {
		_, err = s.file.Write(bufs[0])
	}
	return err
}
