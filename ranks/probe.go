package ranks

import (
	"time"

	"halorun/internal/raster"
)

// Probe lets tests observe a rank and inject faults. The zero value does nothing.
type Probe struct {
	Block   int64                        // replaces blockBytes
	Turn    int                          // replaces turnBytes
	Gain    time.Duration                // replaces leastGain; if negative, any idle rank causes a new plan
	Plan    func(Plan)                   // receives the plan
	Wrote   func(e raster.Extent)        // called before rows are written, if OUTPUT is direct
	At      func(step string, stage int) // called at each step for each tile
	Fault   func(step string) error      // returns an error to inject into a write
	Corrupt func(stage int) bool         // reports whether to damage a record
}

func (p Probe) block() int64 {
	if p.Block > 0 {
		return p.Block
	}
	return blockBytes
}

func (p Probe) planned(plan Plan) {
	if p.Plan != nil {
		p.Plan(plan)
	}
}

func (p Probe) at(step string, stage int) {
	if p.At != nil {
		p.At(step, stage)
	}
}

func (p Probe) fault(step string) error {
	if p.Fault == nil {
		return nil
	}
	return p.Fault(step)
}

func (p Probe) corrupt(stage int) bool { return p.Corrupt != nil && p.Corrupt(stage) }

// watch returns clip, but also passes the results of clip to Wrote.
func (p Probe) watch(clip func(raster.Extent) raster.Extents) func(raster.Extent) raster.Extents {
	if p.Wrote == nil {
		return clip
	}
	return func(x raster.Extent) raster.Extents {
		s := clip(x)
		for _, e := range s {
			p.Wrote(e)
		}
		return s
	}
}
