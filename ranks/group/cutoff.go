package group

import (
	"errors"
	"sync/atomic"
	"syscall"

	"halorun/internal/files"
	"halorun/internal/storage"
)

// CutOff remembers that this member's host cannot reach a store or a mount. The head then reads and
// writes for the member, which must not stall each later plan with another attempt.
type CutOff struct {
	Tell  func(error) // gets the first such error; may be nil
	known atomic.Bool
}

// Note takes an error that the member can work around.
func (c *CutOff) Note(err error) {
	broken := files.IsFault(err) && !errors.Is(err, syscall.EROFS) // a mount may be read-only on purpose
	if (errors.Is(err, storage.ErrCutOff) || broken) && !c.known.Swap(true) && c.Tell != nil {
		c.Tell(err)
	}
}

// Known reports whether the member need not try to open a file in a store.
func (c *CutOff) Known() bool { return c.known.Load() }
