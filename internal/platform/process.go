package platform

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// Process is the ID of a process. Its methods return zero if the kernel does not show it.
type Process int

// This is the running process. Its ID would name another one if /proc belongs to another namespace.
const This Process = -1

// The places of fields in Process.stat.
const (
	parentField = 1
	timeFields  = 11 // user and system time, and the same of children that have ended
	startField  = 19
)

const tick = 10 * time.Millisecond // USER_HZ

// Processes returns the processes of this machine.
func Processes() (all []Process) {
	for _, pid := range numbersIn("/proc", "") {
		all = append(all, Process(pid))
	}
	return all
}

func (p Process) path(name string) string {
	if p == This {
		return "/proc/self/" + name
	}
	return fmt.Sprintf("/proc/%d/%s", p, name)
}

// threads returns a folder for each thread.
func (p Process) threads() (folders []string) {
	for _, id := range numbersIn(p.path("task"), "") {
		folders = append(folders, p.path(fmt.Sprint("task/", id)))
	}
	return folders
}

// stat returns the fields after the name, which is in brackets and may contain anything.
func (p Process) stat() string {
	text := read(p.path("stat"))
	return text[strings.LastIndexByte(text, ')')+1:]
}

func (p Process) Parent() Process { return Process(word(p.stat(), parentField)) }

// HasEnded is also true for a process whose parent has not waited for it yet.
func (p Process) HasEnded() bool {
	return syscall.Kill(int(p), 0) != nil || strings.HasPrefix(strings.TrimSpace(p.stat()), "Z")
}

// Descendants is much faster than a search in Processes, but not all kernels list children.
func (p Process) Descendants() (all []Process) {
	for _, thread := range p.threads() {
		for id := range strings.FieldsSeq(read(thread + "/children")) {
			child := Process(word(id, 0))
			all = append(append(all, child), child.Descendants()...)
		}
	}
	return all
}

// Args returns the command line. It has at least one word, which may be empty.
func (p Process) Args() []string {
	return strings.Split(strings.TrimSuffix(read(p.path("cmdline")), "\x00"), "\x00")
}

// Age returns how long ago the process was started, or else the machine.
func (p Process) Age() time.Duration {
	return clock(bootClock) - time.Duration(word(p.stat(), startField))*tick
}

// CPUTime includes the children that have ended.
func (p Process) CPUTime() (sum time.Duration) {
	stat := p.stat()
	for i := range 4 {
		sum += time.Duration(word(stat, timeFields+i)) * tick
	}
	return sum
}

// Runs reports whether the main thread of the process, or of a descendant, uses a processor or waits for one.
func (p Process) Runs() bool {
	if strings.HasPrefix(p.stat(), " R") {
		return true
	}
	children := strings.Fields(read(p.path(fmt.Sprintf("task/%d/children", p))))
	return slices.ContainsFunc(children, func(id string) bool { return Process(word(id, 0)).Runs() })
}

// Queued returns how long the main thread has waited for a processor.
func (p Process) Queued() time.Duration { return time.Duration(word(read(p.path("schedstat")), 1)) }

// Waits returns how long each thread has waited for a processor, and whether one waits for a disk.
func (p Process) Waits() (queued map[string]time.Duration, forDisk bool) {
	queued = make(map[string]time.Duration)
	for _, thread := range p.threads() {
		queued[thread] = time.Duration(word(read(thread+"/schedstat"), 1))
		forDisk = forDisk || strings.Contains(read(thread+"/stat"), ") D ")
	}
	return queued, forDisk
}

// RSS returns the bytes of resident memory.
func (p Process) RSS() int64 { return word(read(p.path("statm")), 1) * int64(os.Getpagesize()) }

// PSS is like RSS, but counts memory that n processes share as a part of 1/n in each.
func (p Process) PSS() int64 { return field(read(p.path("smaps_rollup")), "Pss:") << 10 }

// MaxRSS returns the largest RSS so far.
func (p Process) MaxRSS() int64 {
	// For a small process, getrusage may include memory of the parent between fork and exec.
	var usage syscall.Rusage
	if POSIX && p == This && syscall.Getrusage(syscall.RUSAGE_SELF, &usage) == nil {
		return usage.Maxrss * rssUnit
	}
	return field(read(p.path("status")), "VmHWM:") << 10
}

// Addresses returns the bytes that count against 'ulimit -v'.
func (p Process) Addresses() int64 { return field(read(p.path("status")), "VmSize:") << 10 }

// Writes reports whether the process has a file open for writing. The path must be absolute, and
// without symbolic links.
func (p Process) Writes(path string) bool {
	return slices.ContainsFunc(numbersIn(p.path("fd"), ""), func(fd int) bool {
		link := p.path(fmt.Sprint("fd/", fd))
		if readLink(link) != path {
			return false
		}
		st, err := os.Lstat(link) // the link's mode is that of the descriptor
		return err == nil && st.Mode()&0o200 != 0
	})
}

// MaxRSSOf returns the largest resident memory of a child that has ended, in bytes.
func MaxRSSOf(ended *os.ProcessState) int64 {
	return ended.SysUsage().(*syscall.Rusage).Maxrss * rssUnit
}

// OwnCPUTime returns the processor time of this process, without its children.
func OwnCPUTime() time.Duration { return clock(unix.CLOCK_PROCESS_CPUTIME_ID) }

func clock(id int32) time.Duration {
	var t unix.Timespec
	_ = unix.ClockGettime(id, &t) // fails only for unknown clocks
	return time.Duration(t.Nano())
}
