package machine

import (
	"cmp"
	"fmt"
	"runtime"
	"strconv"
	"strings"

	"golang.org/x/sys/unix"
)

// CPUs returns how many processors this process may use at a time. Containers often limit the time of
// processors, not their number.
func CPUs() int { return max(1, min(runtime.NumCPU(), quota(controlGroups("/proc/self", "cpu")))) }

// quota returns how many processors' time the groups may use, rounded up.
func quota(groups []string) int {
	least := runtime.NumCPU()
	for _, dir := range groups {
		var time, period int
		if b := read(dir + "/cpu.max"); b != nil { // version 2; "max" is no limit
			_, _ = fmt.Sscan(string(b), &time, &period)
		} else {
			time, period = int(number(dir+"/cpu.cfs_quota_us")), int(number(dir+"/cpu.cfs_period_us")) // −1 is no limit
		}
		if time > 0 && period > 0 {
			least = min(least, (time+period-1)/period)
		}
	}
	return least
}

// Memory returns the memory that this process may use, in bytes, and how much of it is available.
func Memory() (all, available int64) {
	all, available = SharedMemory()
	return min(all, AddressBudget()), min(available, AddressBudget())
}

// SharedMemory returns the bytes that all processes of this machine or container may use together,
// and how many of them are available.
func SharedMemory() (all, available int64) {
	all = 1 << 30 // if the kernel does not report it
	var s unix.Sysinfo_t
	if unix.Sysinfo(&s) == nil {
		all = int64(s.Totalram) * int64(s.Unit)
	}
	available = all
	if b := read("/proc/meminfo"); b != nil {
		available = min(available, field(b, "MemAvailable:")<<10)
	}
	limit, left := groupLimits(controlGroups("/proc/self", "memory"), all)
	return min(all, limit), min(available, left)
}

// groupLimits returns the least limit of the groups, and what is left of them. The kernel takes back files in
// memory that were not used lately, so they count as free.
func groupLimits(groups []string, all int64) (limit, left int64) {
	limit, left = all, all
	for _, dir := range groups {
		most, used, unused := number(dir+"/memory.max"), "/memory.current", "inactive_file "
		if high := number(dir + "/memory.high"); high > 0 { // above it, the kernel slows the group to a crawl
			most = min(high, cmp.Or(most, high))
		}
		if most == 0 { // version 1, or no limit
			most, used, unused = number(dir+"/memory.limit_in_bytes"), "/memory.usage_in_bytes", "total_inactive_file "
		}
		if most <= 0 || most > all {
			continue
		}
		stat := read(dir + "/memory.stat") // without it, nothing counts as unused
		limit = min(limit, most)
		left = min(left, max(0, most-number(dir+used)+field(stat, unused)))
	}
	return limit, left
}

// OOMKills returns how many processes of this process's control group the kernel has killed for lack of
// memory, or 0 if that is unknown.
func OOMKills() int {
	kills := int64(0)
	for _, g := range ownGroups("/proc/self", "memory") {
		for _, name := range []string{"/memory.events", "/memory.oom_control"} { // of versions 2 and 1
			events := read(g.dir + name) // a missing file counts as no kills
			kills += field(events, "oom_kill ")
		}
	}
	return int(kills)
}

// number reads a file with a number. It returns 0 for other files, such as one with "max".
func number(path string) int64 {
	n, _ := strconv.ParseInt(strings.TrimSpace(string(read(path))), 10, 64)
	return n
}

// field returns the number after a name that begins a line.
func field(text []byte, name string) int64 {
	for line := range strings.Lines(string(text)) {
		if rest, ok := strings.CutPrefix(line, name); ok {
			var n int64
			_, _ = fmt.Sscan(rest, &n)
			return n
		}
	}
	return 0
}
