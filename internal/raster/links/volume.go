package links

import (
	"sync"

	"golang.org/x/sys/unix"
)

// volumes has the results of volumeOf by device.
var volumes sync.Map

// volumeOf returns the ID of a host's own file system. Fresh hosts give out the same inodes, so
// only this distinguishes files that they have written at the same time. It is 0 for a network
// file system, about whose ID the clients need not agree.
func volumeOf(name string, device uint64) uint64 {
	if id, ok := volumes.Load(device); ok {
		return id.(uint64)
	}
	var fs unix.Statfs_t
	if device == 0 || unix.Statfs(name, &fs) != nil {
		return 0
	}

	var id uint64
	switch uint32(fs.Type) {
	case unix.TMPFS_MAGIC, unix.EXT4_SUPER_MAGIC, unix.BTRFS_SUPER_MAGIC:
		id = uint64(fs.Fsid.Val[0])<<32 ^ uint64(fs.Fsid.Val[1])
	}
	volumes.Store(device, id)
	return id
}

// mayShareDisks reports whether two surveys may have seen the same file systems. One host may mount
// what is the other's own.
func (s *Set) mayShareDisks(other *Set) bool {
	if s.Boot == other.Boot {
		return s.Devices == other.Devices
	}
	return s.Volumes == 0 || other.Volumes == 0 || s.Volumes == other.Volumes
}
