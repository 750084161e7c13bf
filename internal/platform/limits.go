package platform

import (
	"cmp"
	"fmt"
	"math"
	"os"
	"runtime"
	"syscall"

	"golang.org/x/sys/unix"
)

// CPUs returns how many processors this process may use at a time. Containers often limit the time of
// processors, not their number.
func CPUs() int { return int(math.Ceil(CPUShare())) }

// CPUShare is CPUs without rounding up.
func CPUShare() float64 { return quota(controlGroups("/proc/self", "cpu")) }

// quota returns how many processors' time the groups may use.
func quota(groups []string) float64 {
	least := float64(runtime.NumCPU())
	for _, dir := range groups {
		var time, period int
		if b := read(dir + "/cpu.max"); b != "" { // version 2; "max" is no limit
			_, _ = fmt.Sscan(b, &time, &period)
		} else {
			time, period = int(number(dir+"/cpu.cfs_quota_us")), int(number(dir+"/cpu.cfs_period_us")) // −1 is no limit
		}
		if time > 0 && period > 0 {
			least = min(least, float64(time)/float64(period))
		}
	}
	return least
}

// SharedMemory returns the bytes that all processes of this machine or container may use together,
// and how many of them are available.
func SharedMemory() (all, available int64) {
	all = cmp.Or(InstalledMemory(), 1<<30)
	available = all
	if POSIX { // it does not say how much other programs use
		available /= 2
	}
	if b := read("/proc/meminfo"); b != "" {
		available = min(available, field(b, "MemAvailable:")<<10)
	}
	limit, left := groupLimits(controlGroups("/proc/self", "memory"), all)
	return min(all, limit), min(available, left)
}

// groupLimits returns the least limit of the groups, and what is left of them. The kernel takes back cached
// files and their names, so they count as free. Files of a tmpfs are not on these lists.
func groupLimits(groups []string, all int64) (limit, left int64) {
	limit, left = all, all
	for _, dir := range groups {
		most, used, prefix := number(dir+"/memory.max"), "/memory.current", ""
		if high := number(dir + "/memory.high"); high > 0 { // above it, the kernel slows the group to a crawl
			most = min(high, cmp.Or(most, high))
		}
		if most == 0 { // version 1, or no limit
			most, used, prefix = number(dir+"/memory.limit_in_bytes"), "/memory.usage_in_bytes", "total_"
		}
		if most <= 0 || most > all {
			continue
		}
		stat := read(dir + "/memory.stat") // without it, nothing counts as cached
		cached := field(stat, prefix+"inactive_file ") + field(stat, prefix+"active_file ") + field(stat, "slab_reclaimable ")
		limit = min(limit, most)
		left = min(left, max(0, most-number(dir+used)+cached))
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

// ThreadsOfGroups returns how many more threads the control groups allow.
func ThreadsOfGroups() int {
	left := math.MaxInt
	for _, dir := range controlGroups("/proc/self", "pids") {
		if most := number(dir + "/pids.max"); most > 0 {
			left = min(left, int(most-number(dir+"/pids.current")))
		}
	}
	return left
}

// ThreadsOfUser returns how many more threads 'ulimit -u' allows.
func ThreadsOfUser() int {
	const smallLimit = 4096 // a higher one does not matter to a job
	var limit unix.Rlimit
	if err := unix.Getrlimit(unix.RLIMIT_NPROC, &limit); err != nil || limit.Cur > smallLimit || os.Geteuid() == 0 {
		return math.MaxInt
	}
	left := int(limit.Cur)
	for _, p := range Processes() {
		st, err := os.Stat(p.path(""))
		if err == nil && st.Sys().(*syscall.Stat_t).Uid == uint32(os.Getuid()) {
			left -= int(field(read(p.path("status")), "Threads:"))
		}
	}
	return left
}
