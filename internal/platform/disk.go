package platform

import (
	"os"

	"golang.org/x/sys/unix"
)

// Disk describes a file system.
type Disk struct {
	Size, Free         int64 // bytes; Size is 0 if they are unknown
	Inodes, FreeInodes uint64

	InMemory bool
	FUSE     bool
	Remote   bool // it is, or may be, on another machine
	// Incoherent means that each host has its own cache of pages, which may be stale.
	Incoherent bool
	NFS        bool // with the client of Linux
	// Ordered means that data is written before a file's size, or leaves a hole if it is lost.
	Ordered bool
	// ID is 0 unless it identifies a host's own file system. The clients of a network file system
	// need not agree on one.
	ID uint64
}

// DiskAt describes the file system of a path. After an error, the Disk is zero.
func DiskAt(path string) (Disk, error) {
	return describeDisk(func(st *unix.Statfs_t) error { return unix.Statfs(path, st) })
}

// DiskOf is DiskAt for an open file.
func DiskOf(f *os.File) (Disk, error) {
	return describeDisk(func(st *unix.Statfs_t) error { return unix.Fstatfs(int(f.Fd()), st) })
}

func describeDisk(ask func(*unix.Statfs_t) error) (Disk, error) {
	const most = 1 << 56 // bytes; some network file systems report impossible numbers
	var st unix.Statfs_t
	if err := ask(&st); err != nil {
		return Disk{}, err
	}

	d, block := kindOfDisk(&st)
	bytes := func(blocks uint64) int64 { return int64(min(blocks, most/max(1, block)) * block) }
	d.Size, d.Free = bytes(st.Blocks), bytes(st.Bavail)
	d.Inodes, d.FreeInodes = st.Files, st.Ffree
	return d, nil
}
