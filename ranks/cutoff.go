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
}

// note handles an error that the rank can work around. It passes the first storage.ErrCutOff to tell, which may be nil.
func (c *cutOff) note(err error, tell func(error)) {
	if errors.Is(err, storage.ErrCutOff) && !c.known.Swap(true) && tell != nil {
		tell(err)
	}
}

// bars reports whether the rank need not try to open a file.
func (c *cutOff) bars(f File) bool { return c.known.Load() && f.inStore() }
