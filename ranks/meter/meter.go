// Package meter observes a rank: a Meter has the times and counts of its report, and a Probe lets tests interfere.
package meter

import (
	"fmt"
	"maps"
	"sync"
	"sync/atomic"
	"time"
)

// Activity is a category of a rank's time.
type Activity int

const (
	Start Activity = iota
	Read
	Scatter
	Halo
	Compute
	Checkpoint
	Gather
	Write
	activities
)

// Meter adds up times and counts. It is safe for concurrent use.
type Meter struct {
	Rows     atomic.Int64 // finished rows of OUTPUT that the rank knows of
	Restored atomic.Int64 // tiles; see CountRestored
	Switches atomic.Int64 // of threads between activities

	Work Work
	// Starved counts the waits of all threads for rows or bytes from other members, and for those to take results.
	Starved Stopwatch

	spent [activities]atomic.Int64
	open  [activities]atomic.Int32 // threads that are in an activity now

	mu         sync.Mutex
	restoredOf map[int]int64
	taken      map[string]int64
}

// Add counts time for an activity.
func (m *Meter) Add(a Activity, d time.Duration) { m.spent[a].Add(int64(d)) }

// Time measures an activity until stop is called.
func (m *Meter) Time(a Activity) (stop func()) {
	began := time.Now()
	leave := m.Enter(a)
	return func() {
		leave()
		m.Add(a, time.Since(began))
	}
}

// Enter tells Doing of a thread in an activity, until it calls leave. It counts no time.
func (m *Meter) Enter(a Activity) (leave func()) {
	m.open[a].Add(1)
	return func() { m.open[a].Add(-1) }
}

// Switch tells Doing that a thread changes its activity until it calls back. It counts no time.
func (m *Meter) Switch(from, to Activity) (back func()) {
	m.move(from, to)
	return func() { m.move(to, from) }
}

func (m *Meter) move(from, to Activity) {
	m.open[from].Add(-1)
	m.open[to].Add(1)
	m.Switches.Add(1)
}

// Doing names what the rank does now without other ranks, or returns "".
func (m *Meter) Doing() string {
	switch {
	case m.open[Checkpoint].Load() > 0:
		return "reading or writing a checkpoint"
	case m.open[Write].Load() > 0:
		return "writing OUTPUT"
	case m.open[Read].Load() > 0:
		return "reading INPUT"
	case m.open[Compute].Load() > 0:
		return "computing"
	}
	return ""
}

// Spent returns the time so far for the activities.
func (m *Meter) Spent(activities ...Activity) (sum time.Duration) {
	for _, a := range activities {
		sum += time.Duration(m.spent[a].Load())
	}
	return sum
}

// TakenKey returns the key of a rank in an epoch among the tiles that CountTaken has counted.
func TakenKey(epoch uint32, rank int) string { return fmt.Sprintf("%d/%d", epoch, rank) }

// CountTaken counts a tile that the sink has received from a rank.
func (m *Meter) CountTaken(epoch uint32, rank int) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.taken == nil {
		m.taken = make(map[string]int64)
	}
	m.taken[TakenKey(epoch, rank)]++
}

// CountRestored counts a restored tile of a member. A negative member means an earlier attempt.
func (m *Meter) CountRestored(member int) {
	m.Restored.Add(1)
	if member < 0 {
		return
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.restoredOf == nil {
		m.restoredOf = make(map[int]int64)
	}
	m.restoredOf[member]++
}

// Tiles returns copies of the counts of CountRestored by member, and of CountTaken.
func (m *Meter) Tiles() (restoredOf map[int]int64, taken map[string]int64) {
	m.mu.Lock()
	defer m.mu.Unlock()
	return maps.Clone(m.restoredOf), maps.Clone(m.taken)
}
