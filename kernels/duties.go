package kernels

import (
	"errors"
	"sync/atomic"
)

// duties are the parts of a stage that a Pipeline leaves to its caller. Each is true until the caller
// has asked for it, since the Pipeline's rows would otherwise pass for the result.
type duties struct{ decide, rearrange atomic.Bool }

func dutiesOf(s Stage) *duties {
	d := new(duties)
	// Rows that are only kept for the next stage are right without a decision.
	d.decide.Store(s.Global() != nil && (s.last() != Op(keep{}) || s.OnlyKeeps()))
	d.rearrange.Store(s.Rearrange != nil)
	return d
}

func (d *duties) check() error {
	switch {
	case d == nil:
	case d.decide.Load():
		return errors.New("the operation needs the whole image; use Chain.NewRunner, or call Stage.Decide before Pipeline.Run")
	case d.rearrange.Load():
		return errors.New("the stage moves pixels before its steps; use Chain.NewRunner, or read through Stage.Rearranged")
	}
	return nil
}
