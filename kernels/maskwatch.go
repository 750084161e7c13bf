package kernels

import (
	"math"

	"halorun/internal/notice"
)

// distance and components take a stored 0 for the background, and leave missing samples out. This file judges whether a
// nodata value or an offset has spoiled their mask, from the samples that they get.

// maskFacts says what may spoil INPUT as a mask.
type maskFacts struct {
	HasNodata bool
	// Samples within Step of Zero stand for a real 0. Step is 0 if only 0 does.
	Zero, Step float64
}

// maskKey is the key of Args for maskFacts.
const maskKey = " mask"

// maskWatch returns the watches for the input of a call that takes a mask, followed by next.
func (c Call) maskWatch(p Pixel, next *watch) *watch {
	name, facts, isMissing := c.Def.Name, c.Args[maskKey].mask, p.missing()
	if (name != distanceName && name != "components") || p.Alpha {
		return next
	}
	// add adds a notice that holds if some sample supports it, and none refutes it.
	add := func(n notice.Notice, supports, refutes func(v float64) bool) {
		next = &watch{all: true, text: string(n.Words()), next: next, weigh: func(row []byte, _ int) (e Evidence) {
			for i := range len(row) / p.Type.Bytes() {
				if v := p.Type.At(row, i); refutes(v) {
					return refuted
				} else if supports(v) {
					e = supported
				}
			}
			return e
		}}
	}

	isBackground := func(v float64) bool { return v == 0 && !isMissing(v) }
	if facts.Step > 0 {
		add(notice.Of("%s: the background counts as an object, since the file's scale and offset leave it other than 0", name).
			Use("unscale", "add {}, and begin with 'calc:expr=round(b1)'"),
			func(v float64) bool { return v != 0 && math.Abs(v-facts.Zero) <= facts.Step },
			func(v float64) bool { return facts.Zero == 0 && isBackground(v) })
	}
	if p.Nodata != "" && name == distanceName && c.Args.Text("to") == "object" {
		add(notice.Of("distance: all of the background is missing, and stays so").
			Advise("to measure it, put 'calc:expr=first(b[*],0)' directly before distance"), isMissing, isBackground)
	}
	if p.Nodata != "" && p.Nodata != "0" && facts.HasNodata {
		add(notice.Of("%s: there are no objects, but missing samples", name).Use("nodata=none", "if those are the objects, add {}"),
			isMissing, func(v float64) bool { return v != 0 && !isMissing(v) })
	}
	return next
}
