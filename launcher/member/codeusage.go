package member

import (
	"bytes"
	"fmt"
	"os"
	"strconv"
	"strings"
	"sync"
	"syscall"

	"halorun/internal/raster/codec"
	"halorun/ranks"
)

// codeUsage measures the running processes of python and exec, which are in the rank's process group. The kernel
// adds their time to the rank's only when they have ended.
type codeUsage struct {
	mu   sync.Mutex
	most int64 // bytes
}

// addTo adds their usage to the rank's. c may be nil.
func (c *codeUsage) addTo(u *ranks.Usage) {
	if c == nil {
		return
	}
	// The fields of /proc/PID/stat after the name; USER_HZ.
	const firstTime, lastTime, resident, ticks = 11, 14, 21, 100
	var peaks int64
	self := os.Getpid()
	for _, name := range descendants("self") {
		pid, err := strconv.Atoi(name)
		if err != nil || codec.IsRunning(pid) { // OwnUsage has counted codecs
			continue
		}
		if group, _ := syscall.Getpgid(pid); group != self {
			continue
		}
		stat, _ := os.ReadFile("/proc/" + name + "/stat")
		fields := bytes.Fields(stat[bytes.LastIndexByte(stat, ')')+1:])
		if len(fields) <= resident {
			continue // it has ended
		}
		for _, field := range fields[firstTime : lastTime+1] {
			u.CPUSeconds += float64(number(field)) / ticks
		}
		u.ResidentBytes += number(fields[resident]) * int64(os.Getpagesize())
		status, _ := os.ReadFile("/proc/" + name + "/status")
		_, peak, _ := bytes.Cut(status, []byte("\nVmHWM:"))
		peaks += number(peak) << 10
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.most = max(c.most, peaks)
	u.CodeMaxRSSBytes = c.most
}

// descendants returns the IDs of the processes below one. Listing all of a host would take each of its ranks
// milliseconds for each report. If the kernel does not list children, only ended processes count.
func descendants(pid string) (all []string) {
	tasks := "/proc/" + pid + "/task/"
	threads, _ := os.ReadDir(tasks) // it may have ended
	for _, thread := range threads {
		children, _ := os.ReadFile(tasks + thread.Name() + "/children")
		for child := range strings.FieldsSeq(string(children)) {
			all = append(append(all, child), descendants(child)...)
		}
	}
	return all
}

// number returns the number at the start of a text, or 0.
func number(text []byte) (n int64) {
	_, _ = fmt.Sscan(string(text), &n)
	return n
}
