package member

import (
	"os"
	"sync"
	"syscall"

	"halorun/internal/platform"
	"halorun/internal/rankstats"
	"halorun/internal/raster/codec"
)

// codeUsage measures the running processes of python and exec, which are in the rank's process group. The kernel
// adds their time to the rank's only when they have ended.
type codeUsage struct {
	mu   sync.Mutex
	most int64 // bytes
}

// addTo adds their usage to the rank's. c may be nil.
func (c *codeUsage) addTo(u *rankstats.Usage) {
	if c == nil {
		return
	}
	var peaks int64
	self := os.Getpid()
	for _, p := range platform.This.Descendants() {
		if group, _ := syscall.Getpgid(int(p)); group != self || codec.IsRunning(int(p)) { // OwnUsage has counted codecs
			continue
		}
		u.CPUSeconds += p.CPUTime().Seconds()
		u.ResidentBytes += p.RSS()
		peaks += p.MaxRSS()
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.most = max(c.most, peaks)
	u.CodeMaxRSSBytes = c.most
}
