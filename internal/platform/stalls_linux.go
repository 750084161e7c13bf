//go:build !posix

package platform

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"golang.org/x/sys/unix"
)

// Stalls finds the threads of this process and its descendants that hang in a file system. Such a
// call has no deadline, and may be anywhere: in INPUT, OUTPUT, checkpoints or scratch files. So
// Stalls asks the kernel, which costs those calls nothing.
type Stalls struct {
	looks map[string]int // by thread and call: at how many looks in a row it has not run
}

// These system calls have a file or a folder as their first argument, and those of byName a name as
// their second.
var (
	byDescriptor = []uintptr{
		unix.SYS_READ, unix.SYS_PREAD64, unix.SYS_PREADV, unix.SYS_WRITE, unix.SYS_PWRITE64, unix.SYS_PWRITEV, unix.SYS_FSTAT,
		unix.SYS_FSTATFS, unix.SYS_GETDENTS64, unix.SYS_FTRUNCATE, unix.SYS_FALLOCATE, unix.SYS_FSYNC, unix.SYS_FDATASYNC, unix.SYS_SYNCFS,
	}
	byName = []uintptr{
		unix.SYS_OPENAT, unix.SYS_NEWFSTATAT, unix.SYS_STATX, unix.SYS_MKDIRAT, unix.SYS_UNLINKAT, unix.SYS_RENAMEAT, unix.SYS_RENAMEAT2,
	}
)

// Look returns the file for which a thread has waited longest, and at how many looks it has not run
// since. Looks are counted instead of time, so that a suspended process does not seem to hang.
func (s *Stalls) Look() (file string, looks int) {
	earlier := s.looks
	s.looks = make(map[string]int)
	threads := This.threads()
	for _, p := range This.Descendants() {
		threads = append(threads, p.threads()...)
	}

	for _, thread := range threads {
		awaited, call := awaitedFile(thread)
		if awaited == "" {
			continue
		}

		// A call that makes progress wakes up now and then.
		status, _ := os.ReadFile(thread + "/status")
		_, switches, _ := strings.Cut(string(status), "voluntary_ctxt_switches")
		key := thread + call + switches
		s.looks[key] = earlier[key] + 1
		if earlier[key] > looks {
			file, looks = awaited, earlier[key]
		}
	}
	return file, looks
}

// awaitedFile returns the file for which a thread waits, or "", and its system call.
func awaitedFile(thread string) (file, call string) {
	call = read(thread + "/syscall")
	if file = fileOfCall(thread, call); file == "" || awaitsStream(thread, file) {
		return "", call
	}
	return file, call
}

// awaitsStream reports whether a file is a named pipe or a device. A call of stat might hang, too.
func awaitsStream(thread, file string) bool {
	function, _ := os.ReadFile(thread + "/wchan")
	opensPipe := string(function) == "wait_for_partner" && !strings.HasPrefix(thread, "/proc/self/") // only users' code means to
	isDevice := strings.HasPrefix(file, "/dev/") || strings.HasPrefix(file, "/proc/")
	return opensPipe || strings.Contains(string(function), "pipe") || isDevice
}

// fileOfCall returns the file in a line of /proc/PID/syscall, or "" if the thread waits for
// something else.
func fileOfCall(thread, line string) string {
	var number uintptr
	var fd, name uint64
	if _, err := fmt.Sscan(line, &number, &fd, &name); err != nil {
		return ""
	}
	switch {
	case slices.Contains(byName, number):
		return cmp.Or(textAt(thread, int64(name)), "a file")
	case number == unix.SYS_CLOSE: // a network file system writes then, and the descriptor is gone already
		return "a file"
	case slices.Contains(byDescriptor, number):
		path, _ := os.Readlink(fmt.Sprint(thread, "/fd/", fd))
		if filepath.IsAbs(path) { // pipes and sockets have no path
			return strings.TrimSuffix(path, " (deleted)")
		}
	}
	return ""
}

// textAt returns the C string at an address of a thread.
func textAt(thread string, address int64) string {
	memory, err := os.Open(thread + "/mem")
	if err != nil {
		return ""
	}
	defer memory.Close()
	b := make([]byte, unix.PathMax)
	_, _ = memory.ReadAt(b, address) // the rest stays zero
	return unix.ByteSliceToString(b)
}
