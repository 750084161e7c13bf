package meter

import (
	"time"

	"halorun/internal/byterange"
	"halorun/ranks/plan"
)

// Probe lets tests observe a rank and inject faults. The zero value does nothing.
type Probe struct {
	Unit    int64                        // replaces the size of the writes that place pieces
	Turn    int                          // replaces the bytes that a thread is dealt at a time
	Gain    time.Duration                // replaces the least time that a new plan must save
	Plan    func(plan.Plan)              // receives each plan
	Wrote   func(e byterange.Range)      // called before rows or pieces are written to a file
	At      func(step string, stage int) // called at each step for each tile
	Fault   func(step string) error      // returns an error to inject into a write
	Corrupt func(stage int) bool         // reports whether to damage a record
}

// Step calls At.
func (p Probe) Step(step string, stage int) {
	if p.At != nil {
		p.At(step, stage)
	}
}

// Fail calls Fault.
func (p Probe) Fail(step string) error {
	if p.Fault == nil {
		return nil
	}
	return p.Fault(step)
}
