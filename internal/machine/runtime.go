package machine

import (
	"os"
	"runtime"
	"runtime/debug"

	"halorun/internal/platform"
)

// DelayCollection lets the heap grow to 12 MB instead of 4 MB before the first garbage collection,
// so that a small job needs none. It leaves the user's GOGC alone.
func DelayCollection() {
	if os.Getenv("GOGC") != "" {
		return
	}
	usual := debug.SetGCPercent(300)
	runtime.AddCleanup(new([32]byte), func(percent int) { debug.SetGCPercent(percent) }, usual)
}

// CollectOften is for a process whose heap is large and has few pointers. Collecting is then cheap,
// and saves much memory. It leaves the user's GOGC alone.
func CollectOften() {
	if os.Getenv("GOGC") == "" {
		debug.SetGCPercent(15)
	}
}

// FitQuota runs goroutines on one thread if the process may use at most one CPU. Go would keep two,
// and the second one spends the quota on spinning. It leaves the user's GOMAXPROCS alone. Like the
// threads of a job, the number does not follow a quota that is raised later.
func FitQuota() {
	if runtime.GOMAXPROCS(0) == 2 && os.Getenv("GOMAXPROCS") == "" && platform.CPUs() == 1 {
		runtime.GOMAXPROCS(1)
	}
}

// KeepThreadFree lets Go run one goroutine beside so many that compute. While all its threads are
// busy, Go looks at the network only every 10 ms, and each step of an answer waits as long for its
// turn. The kernel wakes a free thread at once, also on a single core. It leaves the user's
// GOMAXPROCS alone.
func KeepThreadFree(computing int) {
	if runtime.GOMAXPROCS(0) <= computing && os.Getenv("GOMAXPROCS") == "" {
		runtime.GOMAXPROCS(computing + 1)
	}
}

// FitShare lets Go run at most so many goroutines at a time. Otherwise each process of a large machine
// would collect its garbage with threads for all cores. It leaves the user's GOMAXPROCS alone.
func FitShare(threads int) {
	if runtime.GOMAXPROCS(0) > threads && os.Getenv("GOMAXPROCS") == "" {
		runtime.GOMAXPROCS(threads)
	}
}

// CollectSeldom lets about so many more bytes of garbage gather between two collections, until the
// function is called. The bytes that it reserves are never touched.
func CollectSeldom(bytes int) (restore func()) {
	ballast := make([]byte, bytes)
	return func() { runtime.KeepAlive(ballast) }
}
