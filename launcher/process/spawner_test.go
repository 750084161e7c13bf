package process

import (
	"errors"
	"os/exec"
	"sync"
	"testing"

	"halorun/internal/platform"
)

// TestCloseWhileStarting closes a Spawner while others use it: each process either runs or gets ErrClosed.
func TestCloseWhileStarting(t *testing.T) {
	k := Kernel{}.NewSpawner().(*spawner)
	var starting sync.WaitGroup
	for range 8 {
		starting.Go(func() {
			c := platform.Child{Cmd: exec.Command("true")}
			err := k.start(c, nil)
			if err == nil {
				err = c.Wait()
			}
			if err != nil && !errors.Is(err, ErrClosed) {
				t.Error(err)
			}
		})
	}
	k.Close()
	starting.Wait()
	if err := k.start(platform.Child{Cmd: exec.Command("true")}, nil); !errors.Is(err, ErrClosed) {
		t.Errorf("after Close: %v", err)
	}
}
