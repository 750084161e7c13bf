package platform

import (
	"fmt"
	"io/fs"
	"os"
	"slices"
	"strings"
	"syscall"

	"golang.org/x/sys/unix"
)

// Disk describes a file system.
type Disk struct {
	Size, Free         int64 // bytes; Size is 0 if they are unknown
	Inodes, FreeInodes uint64

	InMemory bool
	FUSE     bool
	// Bucket means FUSE that is not known to be like a local disk. It may cache names for minutes, upload a file at each
	// close, and allow one writer. Its free space may be that of a cache.
	Bucket bool
	Type   string // of FUSE, such as sshfs
	Remote bool   // it is, or may be, on another machine
	// Incoherent means that each host has its own cache of pages, which may be stale.
	Incoherent bool
	NFS        bool // with the client of Linux
	// Ordered means that data is written before a file's size, or leaves a hole if it is lost.
	Ordered bool
	// ID is 0 unless it identifies a host's own file system. The clients of a network file system
	// need not agree on one.
	ID uint64
}

// localFUSE has the types of containers' and virtual machines' disks.
var localFUSE = []string{"fuse-overlayfs", "virtiofs"}

// DiskAt describes the file system of a path. After an error, the Disk is zero.
func DiskAt(path string) (Disk, error) {
	stat := func() (fs.FileInfo, error) { return os.Stat(path) }
	return describeDisk(func(st *unix.Statfs_t) error { return unix.Statfs(path, st) }, stat)
}

// DiskOf is DiskAt for an open file.
func DiskOf(f *os.File) (Disk, error) {
	return describeDisk(func(st *unix.Statfs_t) error { return unix.Fstatfs(int(f.Fd()), st) }, f.Stat)
}

func describeDisk(ask func(*unix.Statfs_t) error, stat func() (fs.FileInfo, error)) (Disk, error) {
	const most = 1 << 56 // bytes; some network file systems report impossible numbers
	var st unix.Statfs_t
	if err := ask(&st); err != nil {
		return Disk{}, err
	}

	d, block := kindOfDisk(&st)
	if d.FUSE {
		d.Type = fuseType(stat)
		d.Bucket = !strings.HasPrefix(d.Type, "fuseblk") && !slices.Contains(localFUSE, d.Type)
	}
	bytes := func(blocks uint64) int64 { return int64(min(blocks, most/max(1, block)) * block) }
	d.Size, d.Free = bytes(st.Blocks), bytes(st.Bavail)
	d.Inodes, d.FreeInodes = st.Files, st.Ffree
	return d, nil
}

// fuseType returns the type with which a file's mount is listed, or "".
func fuseType(stat func() (fs.FileInfo, error)) string {
	st, err := stat()
	if err != nil {
		return ""
	}
	device := uint64(st.Sys().(*syscall.Stat_t).Dev)
	for line := range strings.Lines(read("/proc/self/mountinfo")) {
		var major, minor uint32
		place, kind, _ := strings.Cut(line, " - ")
		if _, err := fmt.Sscanf(place, "%d %d %d:%d", new(int), new(int), &major, &minor); err == nil && unix.Mkdev(major, minor) == device {
			kind, _, _ = strings.Cut(kind, " ")
			return strings.TrimPrefix(kind, "fuse.")
		}
	}
	return ""
}
