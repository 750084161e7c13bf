package harness

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"
)

// Eventually waits until the condition holds, and fails the test after Patience.
func Eventually(t testing.TB, what string, holds func() bool) {
	t.Helper()
	if !Within(Patience, holds) {
		t.Fatalf("after %v, still waiting until %s", Patience, what)
	}
}

// Within reports whether the condition holds within the limit. It polls, because conditions concern
// other processes, which cannot notify the test.
func Within(limit time.Duration, holds func() bool) bool {
	// Many conditions read all of /proc. Growing pauses leave CPU time to the processes that are watched.
	const least, most = 5 * time.Millisecond, 25 * time.Millisecond
	for began := time.Now(); !holds(); {
		waited := time.Since(began)
		if waited > limit {
			return false
		}
		time.Sleep(min(least+waited/10, most))
	}
	return true
}

// Stat returns the fields of /proc/PID/stat after the name: state, parent, …
func Stat(pid int) []string {
	b, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
	if err != nil {
		return nil
	}
	return strings.Fields(string(b[bytes.LastIndexByte(b, ')')+1:]))
}

func ChildrenOf(parent int) []int {
	var pids []int
	names, _ := filepath.Glob("/proc/[0-9]*")
	for _, n := range names {
		pid, _ := strconv.Atoi(filepath.Base(n))
		if f := Stat(pid); len(f) > 1 && f[1] == strconv.Itoa(parent) {
			pids = append(pids, pid)
		}
	}
	return pids
}

func Temporaries(t testing.TB, dir string) []string {
	t.Helper()
	names, err := filepath.Glob(filepath.Join(dir, ".*halorun-*"))
	if err != nil {
		t.Fatal(err)
	}
	return names
}
