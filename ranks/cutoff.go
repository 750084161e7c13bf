package ranks

import (
	"errors"
	"sync/atomic"

	"halorun/internal/storage"
)

// cutOff remembers that this rank's host cannot reach a store. The head then reads and writes for the rank, which
// must not stall each later plan with another attempt.
type cutOff struct {
	known atomic.Bool
	tell  atomic.Pointer[func(error)] // Job.CutOff
}

// Note handles an error that the rank can work around. It tells of the first storage.ErrCutOff.
func (c *cutOff) Note(err error) {
	if tell := *c.tell.Load(); errors.Is(err, storage.ErrCutOff) && !c.known.Swap(true) && tell != nil {
		tell(err)
	}
}

// Known reports whether the rank need not try to open a file in a store.
func (c *cutOff) Known() bool { return c.known.Load() }
