package sink

import (
	"encoding/json"
	"math/bits"
	"runtime"
	"testing"
	"time"

	"halorun/internal/testutil/testsample"
)

// This file has the collectives of package group for a simulation. They need no world, and count what the head does.

// cost is what the head spends on a phase of a job.
type cost struct {
	bytes     int64 // of its messages, in both directions
	allocated int64 // bytes; they stand for its steps, and limit its memory
	processor time.Duration
}

// account has the costs of all phases.
type account struct {
	t       *testing.T
	members int
	phases  []string
	costs   map[string]*cost
	*cost   // of the present phase
}

func (a *account) begin(phase string) {
	a.cost = new(cost)
	a.phases, a.costs[phase] = append(a.phases, phase), a.cost
}

func (a *account) must(err error) {
	a.t.Helper()
	if err != nil {
		a.t.Fatal(err)
	}
}

// onHead counts work of the head. No other test may run meanwhile.
func (a *account) onHead(work func()) {
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	began := testsample.ProcessorTime(a.t)
	work()
	a.processor += testsample.ProcessorTime(a.t) - began
	runtime.ReadMemStats(&after)
	a.allocated += int64(after.TotalAlloc - before.TotalAlloc)
}

func encodeAll[T any](a *account, values []T) (messages [][]byte) {
	for _, v := range values {
		b, err := json.Marshal(v)
		a.must(err)
		messages, a.bytes = append(messages, b), a.bytes+int64(len(b))
	}
	return messages
}

func decodeAll[T any](a *account, messages [][]byte) []T {
	values := make([]T, len(messages))
	for m, b := range messages {
		a.must(json.Unmarshal(b, &values[m]))
	}
	return values
}

func gather[T any](a *account, values []T) (all []T) {
	messages := encodeAll(a, values)
	a.onHead(func() { all = decodeAll[T](a, messages) })
	return all
}

func scatter[T any](a *account, decide func() []T) []T {
	var messages [][]byte
	a.onHead(func() { messages = encodeAll(a, decide()) })
	return decodeAll[T](a, messages)
}

// broadcast counts a message for each child of the head in the tree of package comm.
func broadcast[T any](a *account, decide func() T) T {
	before := a.bytes
	v := scatter(a, func() []T { return []T{decide()} })[0]
	a.bytes = before + (a.bytes-before)*int64(bits.Len(uint(a.members-1)))
	return v
}

func consult[T, A any](a *account, values []T, decide func([]T) []A) []A {
	all := gather(a, values)
	return scatter(a, func() []A { return decide(all) })
}
