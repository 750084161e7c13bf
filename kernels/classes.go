package kernels

import (
	"halorun/kernels/dtype"
)

// mayBeClassesKey is the key of Args for a resize that averages one band of integers, which no file has marked as labels.
const mayBeClassesKey = " may be classes"

// mixesClasses is the notice for such a band if it consists of flat areas.
var mixesClasses = notice{samples: &limits{all: true, classes: true},
	text: "resize: the image looks like classes or labels, and averaging invents new ones between them; add filter=nearest-exact"}

// mayMixClasses reports whether the call needs mayBeClassesKey.
func (c Canvas) mayMixClasses(call Call) bool {
	integers := c.Pixel.Type.Computes() && !c.Pixel.Type.IsFloat() && !c.Pixel.Alpha
	return call.Def.Name == "resize" && !call.picks() && c.Colours == 1 && !c.Labels && integers
}

// classesIn is evidenceIn for mixesClasses. Two flat areas with a gap between their values support it, unless they
// are black and white, as on a scanned page. A row in which most samples differ from their neighbour refutes it.
func classesIn[T sample](c *watch, row []byte, _ int) (e Evidence) {
	const flat, shortest = 4, 32 // samples of a flat area, and of a row that may refute
	samples := typed[T](row)
	gap, holes := dtype.GapOf[T](c.pixel.Nodata)
	changes, start, flatBefore := 0, 0, false
	for x := 1; x <= len(samples); x++ {
		if x < len(samples) && samples[x] == samples[start] {
			continue
		}
		isFlat := x-start >= flat && !(holes && gap.Is(samples[start]))
		if isFlat && flatBefore {
			step := float64(max(samples[start], samples[start-1])) - float64(min(samples[start], samples[start-1]))
			if step > 1 && step != c.pixel.Type.White() {
				e = supported
			}
		}
		changes, start, flatBefore = changes+1, x, isFlat
	}
	if len(samples) >= shortest && 2*changes > len(samples) {
		return refuted
	}
	return e
}
