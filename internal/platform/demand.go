package platform

import (
	"cmp"
	"runtime"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sys/unix"
)

// Demand is what this process and its descendants have asked of their host so far.
type Demand struct {
	Ran, Queued   time.Duration // on a processor, and waiting for one; sums over threads
	Read, Written int64         // bytes, in files and sockets
	File          string        // for which a thread waits now, or ""
}

// OwnDemand leaves out what the kernel does not report.
func OwnDemand() (d Demand) {
	for _, p := range append(This.Descendants(), This) {
		moved := read(p.path("io"))
		d.Read, d.Written = d.Read+field(moved, "rchar:"), d.Written+field(moved, "wchar:")
		d.Ran += p.CPUTime()
		for _, thread := range p.threads() {
			d.Queued += time.Duration(word(read(thread+"/schedstat"), 1))
			file, _ := awaitedFile(thread)
			if file == "" && strings.Contains(read(thread+"/stat"), ") D ") {
				file = "swap or a mapped file"
			}
			d.File = cmp.Or(d.File, file)
		}
	}
	return d
}

// probeTime spans several periods of a CPU quota.
const probeTime = 400 * time.Millisecond

// Speed runs the same loop on every host, and returns how many turns each of some threads can do in a
// second. Processor time that this process and its descendants get for other work meanwhile counts,
// too, so a busy process seems as fast as an idle one.
func Speed(threads int) float64 {
	var turns, spun atomic.Int64
	var all sync.WaitGroup
	before, began := OwnDemand().Ran, time.Now()
	for range threads {
		all.Go(func() {
			runtime.LockOSThread()
			defer runtime.UnlockOSThread()
			from := clock(unix.CLOCK_THREAD_CPUTIME_ID)
			for n := spin(1); ; n = spin(n) {
				turns.Add(1)
				if time.Since(began) >= probeTime {
					break
				}
			}
			spun.Add(int64(clock(unix.CLOCK_THREAD_CPUTIME_ID) - from))
		})
	}
	all.Wait()

	own := max(time.Duration(spun.Load()), 1)
	cores := max(own, OwnDemand().Ran-before).Seconds() / time.Since(began).Seconds()
	return float64(turns.Load()) / own.Seconds() * min(1, cores/float64(threads))
}

// spin takes about 50 µs. It steps a linear congruential generator, which no compiler shortens.
//
//go:noinline
func spin(n uint64) uint64 {
	for range 1 << 15 {
		n = n*6364136223846793005 + 1
	}
	return n
}
