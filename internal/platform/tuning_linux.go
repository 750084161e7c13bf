//go:build !posix

package platform

import (
	"cmp"
	"fmt"
	"os"
	"strings"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// UseHugePages asks for huge pages for memory that begins at a page.
func UseHugePages(b []byte) {
	_ = unix.Madvise(b, unix.MADV_HUGEPAGE) // not all kernels have them
}

// ReleaseCode drops the pages of machine code from this process's resident memory. Many were needed
// only to initialize packages. The kernel maps the others again.
func ReleaseCode() {
	for line := range strings.Lines(read(This.path("maps"))) {
		var from, to uintptr
		if _, err := fmt.Sscanf(line, "%x-%x r-xp", &from, &to); err == nil {
			_, _, _ = syscall.Syscall(syscall.SYS_MADVISE, from, to-from, syscall.MADV_DONTNEED) // only advice
			return
		}
	}
}

// ResetMaxRSS forgets the largest resident memory of this process.
func ResetMaxRSS() {
	_ = os.WriteFile(This.path("clear_refs"), []byte("5"), 0) // not all kernels can
}

// SetTimerSlack lets the timers of this thread, and of the children that it starts, be so late. 0 is
// the default.
func SetTimerSlack(slack time.Duration) {
	_ = unix.Prctl(unix.PR_SET_TIMERSLACK, uintptr(slack), 0, 0, 0) // an error only costs time
}

// SetTimeSlice asks for turns of this length on a shared core. 0 is the default.
func SetTimeSlice(slice time.Duration) {
	for _, thread := range numbersIn(This.path("task"), "") {
		if a, err := unix.SchedGetAttr(thread, 0); err == nil && a.Policy == unix.SCHED_NORMAL {
			a.Runtime = uint64(slice)
			_ = unix.SchedSetAttr(thread, a, 0) // only a hint
		}
	}
}

// Cores returns the CPUs to which this process may bind its children, grouped by core.
func Cores() (all [][]int) {
	const maxCPUs = 1024 // in a unix.CPUSet
	var allowed unix.CPUSet
	if err := unix.SchedGetaffinity(0, &allowed); err != nil {
		return nil
	}

	index := make(map[string]int) // index in all, by the core's list of CPUs
	for c := range maxCPUs {
		if !allowed.IsSet(c) {
			continue
		}
		siblings := read(fmt.Sprintf("/sys/devices/system/cpu/cpu%d/topology/thread_siblings_list", c))
		key := cmp.Or(siblings, fmt.Sprint(c))
		i, ok := index[key]
		if !ok {
			i = len(all)
			index[key] = i
			all = append(all, nil)
		}
		all[i] = append(all[i], c)
	}
	return all
}

// StartBound starts the child bound to the given CPUs, if any. The caller must own its thread,
// from which the child inherits the binding.
func (c Child) StartBound(cpus []int) error {
	if len(cpus) == 0 {
		return c.Start()
	}
	var before, set unix.CPUSet
	for _, cpu := range cpus {
		set.Set(cpu)
	}

	err := unix.SchedGetaffinity(0, &before)
	if err == nil {
		err = unix.SchedSetaffinity(0, &set)
	}
	if err != nil {
		return fmt.Errorf("bind to CPUs %v: %w", cpus, err)
	}
	defer unix.SchedSetaffinity(0, &before)
	return c.Start()
}
