package control

import (
	"fmt"
	"time"
)

// FenceTimeout returns after how long a silence a watched process ends itself. It is shorter than
// limit, after which its watcher declares it dead, so the process has ended before a replacement
// starts, unless its machine is overloaded.
func FenceTimeout(limit time.Duration) time.Duration { return limit * 3 / 5 }

// overload returns the factor by which timeouts grow on a machine with this /proc/loadavg. With
// hundreds of threads that wait for a processor, a heartbeat can take seconds.
func overload(loadavg string, cpus int) int {
	const bearable, most = 8, 10 // threads for each processor; the largest factor
	var average float64
	var runnable int
	_, _ = fmt.Sscanf(loadavg, "%f %f %f %d/", &average, &average, &average, &runnable)
	return min(max(1, runnable/cpus/bearable), most)
}

// FirstWord is how long an agent waits for the launcher's first message.
const FirstWord = 8 * time.Second
