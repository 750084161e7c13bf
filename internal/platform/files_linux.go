//go:build !posix

package platform

import (
	"io/fs"
	"os"
	"unsafe"

	"golang.org/x/sys/unix"
)

// ReadVectors and WriteVectors are preadv and pwritev. They may stop before the last buffer.
var ReadVectors, WriteVectors = unix.Preadv, unix.Pwritev

// Exchange swaps two folders in one step. Not all file systems can.
func Exchange(a, b string) error {
	return unix.Renameat2(unix.AT_FDCWD, a, unix.AT_FDCWD, b, unix.RENAME_EXCHANGE)
}

// IsMount reports whether something is mounted at a path.
func IsMount(path string) bool {
	var st unix.Statx_t
	err := unix.Statx(unix.AT_FDCWD, path, unix.AT_SYMLINK_NOFOLLOW, 0, &st)
	return err == nil && st.Attributes&unix.STATX_ATTR_MOUNT_ROOT != 0
}

func freshStat(path string, st *unix.Stat_t) error {
	var x unix.Statx_t
	err := uninterrupted(func() error {
		return unix.Statx(unix.AT_FDCWD, path, unix.AT_STATX_FORCE_SYNC|unix.AT_NO_AUTOMOUNT, unix.STATX_BASIC_STATS, &x)
	})
	if err == unix.ENOSYS || err == unix.EPERM { // old kernels and containers have no statx
		return statAfterOpen(path, st)
	}
	*st = unix.Stat_t{
		Dev: unix.Mkdev(x.Dev_major, x.Dev_minor), Ino: x.Ino, Mode: uint32(x.Mode), Size: int64(x.Size),
		Mtim: unix.NsecToTimespec(x.Mtime.Sec*1e9 + int64(x.Mtime.Nsec)),
		Ctim: unix.NsecToTimespec(x.Ctime.Sec*1e9 + int64(x.Ctime.Nsec)),
	}
	return err
}

// OpenUncached opens a file for durable writes that bypass this host's cache. On an Incoherent disk
// they need no alignment; see O_DIRECT in open(2).
func OpenUncached(path string) (*os.File, error) {
	return os.OpenFile(path, os.O_WRONLY|unix.O_DIRECT|unix.O_DSYNC, 0)
}

// HasUnwritten reports whether a file has space on its disk that no data has reached yet. Unlike
// SEEK_HOLE, it ignores what is cached. It is false where the file system lists no extents.
func HasUnwritten(f *os.File, size int64) bool {
	const fiemap, unwritten = 0xc020660b, 0x800 // from linux/fiemap.h; package unix lacks them
	type extent struct {
		at, _, length, _, _ uint64
		flags, _, _, _      uint32
	}
	var q struct {
		at, length         uint64
		_, found, asked, _ uint32
		extents            [64]extent
	}

	for q.at < uint64(size) {
		q.length, q.asked = uint64(size)-q.at, uint32(len(q.extents))
		_, _, errno := unix.Syscall(unix.SYS_IOCTL, f.Fd(), fiemap, uintptr(unsafe.Pointer(&q)))
		if errno != 0 || q.found == 0 {
			break
		}
		for _, e := range q.extents[:q.found] {
			if e.flags&unwritten != 0 {
				return true
			}
			q.at = e.at + e.length
		}
	}
	return false
}

// SyncData ensures that the content of a file survives a crash of the host.
func SyncData(f *os.File) error {
	if err := uninterrupted(func() error { return unix.Fdatasync(int(f.Fd())) }); err != nil {
		return &fs.PathError{Op: "sync", Path: f.Name(), Err: err}
	}
	return nil
}

// SyncTreeSince is SyncTree, and reports all errors since f, a file on the same disk, was opened. It
// syncs the whole file system, which takes less time than syncing many files.
func SyncTreeSince(root string, f *os.File) error {
	return os.NewSyscallError("syncfs", unix.Syncfs(int(f.Fd())))
}

// Allocate extends a file and reserves its space, or returns an errors.ErrUnsupported.
func Allocate(f *os.File, size int64) error {
	return uninterrupted(func() error { return unix.Fallocate(int(f.Fd()), 0, 0, size) })
}

// Discard gives the disk's space of some bytes back, where the file system can do that.
func Discard(f *os.File, at, n int64) {
	control(f, func(fd int) { _ = unix.Fallocate(fd, unix.FALLOC_FL_PUNCH_HOLE|unix.FALLOC_FL_KEEP_SIZE, at, n) })
}

// ReadAhead asks the kernel to read some bytes in the background.
func ReadAhead(f *os.File, at, n int64) {
	control(f, func(fd int) { _ = unix.Fadvise(fd, at, n, unix.FADV_WILLNEED) })
}

// DropCache asks the kernel to read a file from the disk next time.
func DropCache(f *os.File) {
	control(f, func(fd int) { _ = unix.Fadvise(fd, 0, 0, unix.FADV_DONTNEED) })
}

func uninterrupted(call func() error) error {
	for {
		if err := call(); err != unix.EINTR {
			return err
		}
	}
}
