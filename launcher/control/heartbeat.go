package control

import "time"

// FenceTimeout returns after how long a silence a watched process ends itself. It is shorter than
// limit, after which its watcher declares it dead, so the process has ended before a replacement
// starts, unless its machine is overloaded.
func FenceTimeout(limit time.Duration) time.Duration { return limit * 3 / 5 }

// LinkTimeout returns after how long a silence a link between ranks fails. The kernel asks a silent
// peer only now and then, and an outage of less than limit must not break the link.
func LinkTimeout(limit time.Duration) time.Duration { return limit * 3 / 2 }

// overload returns the factor by which timeouts grow if so many threads can run on each processor.
// With hundreds of threads that wait, a heartbeat can take seconds.
func overload(runnable int) int {
	const bearable, most = 8, 10 // threads for each processor; the largest factor
	return min(max(1, runnable/bearable), most)
}

// FirstWord is how long an agent waits for the launcher's first message.
const FirstWord = 8 * time.Second
