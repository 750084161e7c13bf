package platform

import (
	"io/fs"
	"os"
	"strings"
	"sync"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// This file has never run. Each part names the manual page or the source in xnu-11417 against which
// it was checked. system_linux.go says what the parts are for.

const (
	setLock, getLock       = 90, 92                       // F_OFD_SETLK and F_OFD_GETLK: fcntl(2), sys/fcntl.h
	getTermios, setTermios = unix.TIOCGETA, unix.TIOCSETA // tty(4)
	countUnread            = 0x4004667f                   // FIONREAD: sys/filio.h
	bootClock              = unix.CLOCK_MONOTONIC         // of POSIX
	rssUnit                = 1                            // getrusage(2)
)

const ErrRemoteIO, ErrUnclean = unix.EIO, unix.EIO // intro(2) has no closer ones

var startedAs = os.Executable

// ChangeTime follows stat(2).
func ChangeTime(st fs.FileInfo) time.Time {
	return time.Unix(st.Sys().(*syscall.Stat_t).Ctimespec.Unix())
}

// BirthTime follows stat(2).
func BirthTime(path string) time.Time {
	var st unix.Stat_t
	_ = unix.Stat(path, &st)
	return time.Unix(st.Btim.Unix())
}

// Boot follows kern_sysctl.c.
var Boot = sync.OnceValue(func() string {
	id, _ := unix.Sysctl("kern.bootsessionuuid")
	return id
})

// InstalledMemory follows sys/sysctl.h.
func InstalledMemory() int64 {
	bytes, _ := unix.SysctlUint64("hw.memsize")
	return int64(bytes)
}

// AwaitExit follows kqueue(2). A child that has ended already gives an event with ESRCH at once.
func AwaitExit(pid int) {
	queue, err := unix.Kqueue()
	for ; err != nil; queue, err = unix.Kqueue() {
		time.Sleep(pollPause) // until a descriptor is free; callers would kill a child that still runs
	}
	defer unix.Close(queue)

	exit := []unix.Kevent_t{{Ident: uint64(pid), Filter: unix.EVFILT_PROC, Flags: unix.EV_ADD, Fflags: unix.NOTE_EXIT}}
	for err = unix.EINTR; err == unix.EINTR; {
		_, err = unix.Kevent(queue, exit, make([]unix.Kevent_t, 1), nil)
	}
}

// kindOfDisk follows statfs(2).
func kindOfDisk(st *unix.Statfs_t) (Disk, uint64) {
	isFUSE := strings.Contains(unix.ByteSliceToString(st.Fstypename[:]), "fuse")
	isRemote := isFUSE || st.Flags&unix.MNT_LOCAL == 0
	return Disk{FUSE: isFUSE, Remote: isRemote, Incoherent: isRemote}, uint64(st.Bsize)
}
