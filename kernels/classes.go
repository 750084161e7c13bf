package kernels

import "halorun/kernels/dtype"

// mayBeClassesKey is the key of Args for a resize that averages one band of integers, which no file has marked as labels.
const mayBeClassesKey = " may be classes"

// mixesClasses is the notice for such a band if it consists of flat areas.
var mixesClasses = notice{samples: &limits{all: true, classes: true},
	text: "resize: the image looks like classes or labels, and averaging invents new ones between them; add filter=nearest-exact"}

// BeforeLevels returns a Reader that reports to w whether rows of one band look like classes, which the levels of a
// pyramid would mix.
func (w *Watcher) BeforeLevels(read Reader, p Pixel) Reader {
	const text = "the image looks like classes or labels, and its smaller levels are averages; add option pyramid-filter=mode"
	if !p.mayBeClasses() {
		return read
	}
	look := w.looker(&watch{limits: *mixesClasses.samples, text: text, pixel: p}, p.Type.Bytes())
	return func(y int, dst [][]byte) error {
		err := read(y, dst)
		if err == nil {
			look(dst)
		}
		return err
	}
}

// mayBeClasses reports whether classes of such samples would be taken for numbers.
func (p Pixel) mayBeClasses() bool { return p.Type.Computes() && !p.Type.IsFloat() && !p.Alpha }

// mayMixClasses reports whether the call needs mayBeClassesKey.
func (c Canvas) mayMixClasses(call Call) bool {
	return call.Def.Name == "resize" && !call.picks() && c.Colours == 1 && !c.Labels && c.Pixel.mayBeClasses()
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
