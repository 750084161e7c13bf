package member

import (
	"fmt"
	"math"
	"net"
	"os"
	"os/exec"
	"slices"
	"sync"
	"syscall"
	"time"

	"halorun/internal/platform"
	"halorun/launcher/client"
	"halorun/ranks/meter"
)

// Injection is a failure that a test injects.
type Injection struct {
	What  string `json:"what"`
	Rank  int    `json:"rank"` // AnyRank is the first rank on each host that gets there
	Epoch int    `json:"epoch"`
	At    string `json:"at"`
	Stage int    `json:"stage"` // AnyStage means every stage
	Tile  int    `json:"tile"`  // how often the rank has been there before in this epoch
}

// Slow is not a failure: a rank pauses at each visit of the step, so that a job lasts without keeping the
// processors busy.
const (
	Slow      = "slow"
	slowPause = 20 * time.Millisecond
)

// AnyEpoch means every epoch.
const AnyEpoch = 0

const (
	AnyRank  = -1
	AnyStage = -1
)

// InjectSteps are the steps at which a failure can be injected.
var InjectSteps = []string{"join", "search", "read", "scatter", "halo", "compute", "checkpoint", "measure", "table", "gather", "write", "finish", "rename", "renamed"}

// DiskErrors are the errors of all writes after the injection.
var DiskErrors = map[string]syscall.Errno{"diskfull": syscall.ENOSPC, "eio": syscall.EIO}

// injector makes the failures happen in a rank process.
type injector struct {
	todo         []Injection
	sendProgress func() // reports this rank's progress to the launcher

	mu    sync.Mutex
	epoch *client.Membership
	seen  map[string]int           // number of visits, by step and stage
	disk  map[string]syscall.Errno // errors of writes, by step
}

func newInjector(todo []Injection) *injector {
	return &injector{todo: todo, disk: make(map[string]syscall.Errno)}
}

// probe returns the functions that the rank calls at its steps.
func (i *injector) probe() meter.Probe {
	p := meter.Probe{At: i.at, Fault: i.fault, Corrupt: i.corrupt}
	if slices.ContainsFunc(i.todo, func(in Injection) bool { return in.Tile > 0 }) {
		p.Gain = math.MaxInt64 // a rank would never reach the tile if others took over its rows
	}
	return p
}

// enter begins an epoch.
func (i *injector) enter(epoch *client.Membership) {
	i.mu.Lock()
	i.epoch, i.seen = epoch, make(map[string]int)
	i.mu.Unlock()
	i.at("join", 0)
}

// at injects the failures that are due at a step of a stage.
func (i *injector) at(step string, stage int) {
	if slices.ContainsFunc(i.todo, func(in Injection) bool { return in.What == Slow && in.At == step }) {
		time.Sleep(slowPause) // the pause is the injection itself
	}
	for _, in := range i.due(step, stage) {
		switch in.What {
		case "kill":
			i.sendProgress()
			_ = syscall.Kill(os.Getpid(), syscall.SIGKILL)
			select {}
		case "stop":
			i.sendProgress()
			platform.StopHere()
		case "cut":
			i.sendProgress()
			cutOff()
		case "diskfull", "eio":
			i.mu.Lock()
			i.disk[step] = DiskErrors[in.What]
			i.mu.Unlock()
		}
	}
}

// due returns the failures for this visit of a step.
func (i *injector) due(step string, stage int) []Injection {
	if len(i.todo) == 0 {
		return nil
	}
	i.mu.Lock()
	defer i.mu.Unlock()
	var due []Injection
	for _, s := range []int{stage, AnyStage} {
		key := fmt.Sprint(step, s)
		count := i.seen[key]
		i.seen[key]++
		for _, in := range i.todo {
			if in.At == step && in.Stage == s && in.Tile == count && (in.Epoch == int(i.epoch.Epoch) || in.Epoch == AnyEpoch) && (in.Rank == AnyRank || in.Rank == i.epoch.Rank) {
				due = append(due, in)
			}
		}
	}
	return due
}

// fault returns the injected error for writes at a step.
func (i *injector) fault(step string) error {
	i.mu.Lock()
	defer i.mu.Unlock()
	if err := i.disk[step]; err != 0 {
		return err
	}
	return nil
}

// corrupt reports whether to damage the next record.
func (i *injector) corrupt(stage int) bool {
	return slices.ContainsFunc(i.due("record", stage), func(in Injection) bool { return in.What == "corrupt" })
}

// cutOff disconnects this host from the network without closing connections. It works only on hosts
// made for tests, which set HALORUN_TEST_HOST.
func cutOff() {
	if os.Getenv("HALORUN_TEST_HOST") == "" {
		return
	}
	all, _ := net.Interfaces()
	for _, n := range all {
		if n.Flags&net.FlagLoopback == 0 {
			_ = exec.Command("ip", "link", "set", n.Name, "down").Run()
		}
	}
}
