package ranks

import (
	"sync"
	"time"

	"golang.org/x/sys/unix"

	"halorun/internal/platform"
	"halorun/internal/rankstats"
	"halorun/internal/raster/codec"
	"halorun/ranks/meter"
)

// youngSeconds is the age up to which OwnUsage leaves out the threads' waits. They are too short to
// matter, and reading them would be a large part of a small job. Later calls include them.
const youngSeconds = 0.05

// sampled is the latest result of OwnUsage.
var sampled struct {
	sync.Mutex
	rankstats.Usage
	queued map[string]time.Duration // by thread
}

// OwnUsage returns the usage of this process. Values that the kernel does not report are zero.
func OwnUsage() rankstats.Usage {
	sampled.Lock()
	defer sampled.Unlock()
	u := rankstats.Usage{
		AgeSeconds: time.Since(meter.Began).Seconds(), DiskSeconds: sampled.DiskSeconds, CPUSeconds: codec.RunningTime().Seconds(),
		ResidentBytes: platform.This.RSS(),
	}
	for _, who := range []int{unix.RUSAGE_SELF, unix.RUSAGE_CHILDREN} {
		var spent unix.Rusage
		if unix.Getrusage(who, &spent) == nil {
			u.CPUSeconds += time.Duration(spent.Utime.Nano() + spent.Stime.Nano()).Seconds()
		}
	}
	if u.AgeSeconds < youngSeconds {
		return u
	}

	queued, waitsForDisk := platform.This.Waits()
	var longest time.Duration
	for thread, waited := range queued {
		u.QueuedSeconds += waited.Seconds()
		longest = max(longest, waited-sampled.queued[thread])
	}
	if waitsForDisk {
		u.DiskSeconds += u.AgeSeconds - sampled.AgeSeconds
	}
	u.StalledSeconds = sampled.StalledSeconds + longest.Seconds()
	sampled.Usage, sampled.queued = u, queued
	return u
}
