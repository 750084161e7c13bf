package machine

import (
	"bytes"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"syscall"

	"golang.org/x/sys/unix"
)

// smallLimit is the number of processes from which on a limit does not matter to a job.
const smallLimit = 4096

// FewThreads says that a limit does not allow enough processes and threads.
type FewThreads struct {
	need, left int
	limit      string
}

func (e *FewThreads) Error() string {
	return fmt.Sprintf("about %d more processes and threads are needed, but the limit of %s leaves %d; raise that limit", e.need, e.limit, max(e.left, 0))
}

// RuntimeThreads is about how many threads a process of Halorun has besides those that compute.
const RuntimeThreads = 6

// CheckThreads returns a *FewThreads if this process may not start so many more processes and threads.
// Without enough threads, Go's runtime ends a process with pages of text.
func CheckThreads(need int) error {
	if left := threadsOfUser(); left < need {
		return &FewThreads{need, left, "this user (ulimit -u)"}
	}
	if left := threadsOfGroups(controlGroups("/proc/self", "pids")); left < need {
		return &FewThreads{need, left, "this container or service (pids.max)"}
	}
	return nil
}

// threadsOfGroups returns how many more threads the control groups allow.
func threadsOfGroups(groups []string) int {
	left := math.MaxInt
	for _, dir := range groups {
		if most := number(dir + "/pids.max"); most > 0 {
			left = min(left, int(most-number(dir+"/pids.current")))
		}
	}
	return left
}

// threadsOfUser returns how many more threads 'ulimit -u' allows.
func threadsOfUser() int {
	var limit unix.Rlimit
	if err := unix.Getrlimit(unix.RLIMIT_NPROC, &limit); err != nil || limit.Cur > smallLimit || os.Geteuid() == 0 {
		return math.MaxInt
	}
	left := int(limit.Cur)
	all, _ := filepath.Glob("/proc/[0-9]*") // the pattern is valid
	for _, process := range all {
		st, err := os.Stat(process)
		if err != nil || st.Sys().(*syscall.Stat_t).Uid != uint32(os.Getuid()) {
			continue
		}
		status, _ := os.ReadFile(process + "/status") // it may have ended
		_, after, _ := bytes.Cut(status, []byte("\nThreads:"))
		threads := 0
		_, _ = fmt.Fscan(bytes.NewReader(after), &threads)
		left -= threads
	}
	return left
}
