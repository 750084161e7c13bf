package inspect

import (
	"fmt"
	"go/version"
	"path"
	"reflect"
	"runtime"
	"slices"
	"time"
	"unsafe"
)

// A function of time.AfterFunc may send a message, and a context's deadline may end a call. Neither
// has a goroutine until it is due, and Go has no call that lists timers. So these types mirror the
// beginnings of those in runtime/time.go, for reading only. They are used only with testedGo, and
// readTimers first checks them with a timer of its own. Otherwise deadlocks only get a warning.
type (
	timeTimer struct {
		_ [2]uintptr
		timer
	}
	timer struct {
		_     [3]uintptr
		when  int64 // in nanoseconds; 0 if the timer is stopped
		_     [2]uintptr
		arg   any // the function of time.AfterFunc
		_     uintptr
		queue *timers
	}
	timers struct {
		_      uintptr
		heap   []timerWhen
		length uint32
	}
	timerWhen struct {
		*timer
		when int64
	}
)

// horizon is the time within which a context's deadline counts. Each call of comm has a later one.
const horizon = 12 * time.Hour

// testedGo is the release of Go with which TestPendingTimer has passed.
const testedGo = "go1.27"

const unknown = "timers that cannot be inspected with this version of Go"

// pendingTimer describes a timer that will run code of the user or end a context, or returns "".
func pendingTimer(goVersion string) string {
	if version.Lang(goVersion) != testedGo {
		return unknown
	}
	return readTimers()
}

func readTimers() string {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1)) // all timers move to one queue, which no other thread changes

	var mark any = func() {}
	started := time.AfterFunc(horizon, mark.(func()))
	defer started.Stop()
	probe := &(*timeTimer)(unsafe.Pointer(started)).timer
	if words(&probe.arg) != words(&mark) || probe.queue == nil || len(probe.queue.heap) != int(probe.queue.length) {
		return unknown
	}
	all := slices.Clone(probe.queue.heap)
	for !slices.Equal(all, probe.queue.heap) { // another goroutine has had a turn
		all = slices.Clone(probe.queue.heap)
	}
	if !slices.Contains(all, timerWhen{probe, probe.when}) {
		return unknown
	}

	for _, entry := range all {
		t := entry.timer
		if t == nil || t.when == 0 || reflect.TypeOf(t.arg) != reflect.TypeOf(mark) {
			continue
		}
		f := runtime.FuncForPC(reflect.ValueOf(t.arg).Pointer())
		isDeadline := hasPrefix(f.Name(), "context.WithDeadline")
		if isDeadline && t.when < probe.when {
			return "a context with a deadline"
		}
		if !isDeadline && !isOwn(f.Name()) {
			file, line := f.FileLine(f.Entry())
			return fmt.Sprintf("a timer for %s:%d", path.Base(file), line)
		}
	}
	return ""
}

func words(value *any) [2]uintptr { return *(*[2]uintptr)(unsafe.Pointer(value)) }
