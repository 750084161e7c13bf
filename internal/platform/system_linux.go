package platform

import (
	"fmt"
	"io/fs"
	"os"
	"strings"
	"sync"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

const (
	setLock, getLock       = unix.F_OFD_SETLK, unix.F_OFD_GETLK
	getTermios, setTermios = unix.TCGETS, unix.TCSETS
	countUnread            = unix.TIOCINQ
	bootClock              = unix.CLOCK_BOOTTIME
	rssUnit                = 1 << 10
)

// These errors of a broken disk or mount are not in POSIX.
const ErrRemoteIO, ErrUnclean = unix.EREMOTEIO, unix.EUCLEAN

// ChangeTime returns when a file or its attributes last changed.
func ChangeTime(st fs.FileInfo) time.Time { return time.Unix(st.Sys().(*syscall.Stat_t).Ctim.Unix()) }

// BirthTime returns when a file was created, or the year 1970 if the file system does not know.
func BirthTime(path string) time.Time {
	var st unix.Statx_t
	_ = unix.Statx(unix.AT_FDCWD, path, 0, unix.STATX_BTIME, &st)
	return time.Unix(st.Btime.Sec, int64(st.Btime.Nsec))
}

// Boot identifies the current boot of this machine, or is "" if that is unknown. Data in memory
// does not survive until the next boot.
var Boot = sync.OnceValue(func() string {
	if !POSIX {
		return strings.TrimSpace(read("/proc/sys/kernel/random/boot_id"))
	}
	host, _ := os.Hostname()
	null, err := os.Stat(os.DevNull) // each boot creates the devices again
	if err != nil {
		return ""
	}
	return fmt.Sprint(host, "@", ChangeTime(null).UnixNano())
})

// InstalledMemory returns the bytes of this machine, or 0 if they are unknown.
func InstalledMemory() int64 {
	var s unix.Sysinfo_t
	_ = unix.Sysinfo(&s)
	return int64(s.Totalram) * int64(s.Unit)
}

// AwaitExit waits until a child has ended. Its ID stays reserved until Wait is called.
func AwaitExit(pid int) {
	for unix.Waitid(unix.P_PID, pid, nil, unix.WEXITED|unix.WNOWAIT, nil) == unix.EINTR {
	}
}

// kindOfDisk also returns the bytes of a block.
func kindOfDisk(st *unix.Statfs_t) (Disk, uint64) {
	const lustre, gpfs = 0x0bd00bd0, 0x47504653 // from their sources; package unix lacks them
	kind := uint32(st.Type)
	d := Disk{InMemory: kind == unix.TMPFS_MAGIC, FUSE: kind == unix.FUSE_SUPER_MAGIC, NFS: kind == unix.NFS_SUPER_MAGIC}
	switch kind {
	case unix.TMPFS_MAGIC, unix.EXT4_SUPER_MAGIC, unix.BTRFS_SUPER_MAGIC:
		d.Ordered = true
		d.ID = uint64(st.Fsid.Val[0])<<32 ^ uint64(st.Fsid.Val[1])
	case unix.XFS_SUPER_MAGIC, unix.F2FS_SUPER_MAGIC, unix.OVERLAYFS_SUPER_MAGIC:
		d.Ordered = true
	case unix.NFS_SUPER_MAGIC, unix.SMB_SUPER_MAGIC, unix.CIFS_SUPER_MAGIC, unix.SMB2_SUPER_MAGIC,
		unix.AFS_SUPER_MAGIC, unix.AFS_FS_MAGIC, unix.V9FS_MAGIC:
		d.Remote, d.Incoherent = true, true
	case unix.FUSE_SUPER_MAGIC, unix.CEPH_SUPER_MAGIC, lustre, gpfs:
		d.Remote = true
	}
	return d, uint64(st.Frsize)
}
