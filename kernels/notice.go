package kernels

import (
	"encoding/binary"
	"math"
	"math/bits"
	"slices"

	"halorun/internal/notice"
	"halorun/kernels/dtype"
	"halorun/kernels/internal/vec"
)

// surprise is what an operation says about a result that may surprise. See Definition.notice.
type surprise struct {
	// Notice has nothing that differs between images of a folder,
	// which then share one line. Without a fact, there is none.
	notice.Notice
	onMaps bool // it holds only for a georeferenced image
	// samples is set if the notice depends on the samples that the operation gets. Its first op must
	// then be pointwise.
	samples *limits
	next    *surprise // another one that depends on samples; may be nil
}

// operand describes the image that an operation gets.
type operand struct {
	Shape
	Pixel       // before its samples become float32
	labels bool // they are labels
}

// Notices returns what the operations of the stages say about any image of their shape, and about
// maps. A Watcher finds the notices that depend on samples.
func Notices(stages []Stage) (always, onMaps []string) {
	for _, s := range stages {
		for _, n := range s.notices {
			list := &always
			if n.onMaps {
				list = &onMaps
			}
			if text := string(n.Words()); !slices.Contains(*list, text) {
				*list = append(*list, text)
			}
		}
	}
	return always, onMaps
}

// addNotice adds a notice to the last stage, unless it depends on samples.
func (l stageList) addNotice(n surprise) {
	last := &l[len(l)-1]
	if n.Fact != "" && n.samples == nil {
		last.notices = append(last.notices, n)
	}
}

// Meant returns a text for each default that the user has spelled out, and that otherwise gets a notice. The
// normalised form of a chain does not show this, so the list goes beside it, to Meaning.
func (c Chain) Meant() (calls []string) {
	for _, call := range c {
		for name, text := range call.surprisingDefaults {
			if !call.Args[name].omitted {
				calls = append(calls, text)
			}
		}
	}
	return calls
}

// Meaning returns the chain with the notices that it had when Meant returned the given calls.
func (c Chain) Meaning(meant []string) Chain {
	c = slices.Clone(c)
	for i, call := range c {
		for name, text := range call.surprisingDefaults {
			v := call.Args[name]
			v.omitted = !slices.Contains(meant, text)
			c[i] = c[i].with(name, v)
		}
	}
	return c
}

// surprisingDefaults yields the name and the text for Meant of each parameter with Param.surprises that has its default.
func (c Call) surprisingDefaults(yield func(name, text string) bool) {
	for _, p := range c.Def.Params {
		if !p.surprises || p.format(c.Args[p.Name]) != p.DefaultText() {
			continue
		}
		text := c.String()
		if p.Kind != KindChoice { // stored jobs have the call alone for its one choice
			text += " " + p.Name
		}
		if !yield(p.Name, text) {
			return
		}
	}
}

// mayBeClassesKey is the key of Args for a call that mixes one band, which no file has
// marked as labels. Its text is the notice.
const mayBeClassesKey = " may be classes"

// classWatch returns the watch for a notice that holds if such a band consists of flat areas.
func classWatch(text string, p Pixel) *watch {
	return &watch{limits: limits{all: true, classes: true}, text: text, pixel: p}
}

// BeforeLevels returns a Reader that reports to w whether rows of one band look like classes, which the levels of a
// pyramid would mix.
func (w *Watcher) BeforeLevels(read Reader, p Pixel) Reader {
	const text = "the image looks like classes or labels, and its smaller levels are averages; add option pyramid-filter=mode"
	if !p.Type.Computes() {
		return read
	}
	look := w.looker(classWatch(text, p), p.Type.Bytes())
	return func(y int, dst [][]byte) error {
		err := read(y, dst)
		if err == nil {
			look(dst)
		}
		return err
	}
}

// forClasses returns the call with mayBeClassesKey if it needs that. After a call that has mixed them,
// classes no longer look like classes.
func (a *Adapted) forClasses(call Call) Call {
	c := a.Result
	areMixed := len(a.Chain) > 0 && a.Chain[len(a.Chain)-1].mixes()
	isChosen := call.resamplesVoxels() && !call.Args["filter"].omitted
	isChosen = isChosen || slices.ContainsFunc(a.Chain, func(c Call) bool { return c.Def.Formula && a.Result.Pixel.Type.IsFloat() })
	if !call.mixes() || areMixed || c.Colours != 1 || c.Labels || c.Lossy || isChosen || !c.Pixel.Type.Computes() {
		return call
	}

	remedy := "median, erode, dilate, open and close keep them"
	if _, hasFilter := call.Args["filter"]; hasFilter {
		remedy = "add filter=nearest-exact"
	} else if call.Def.Group == groupSize {
		remedy = "to have them picked, mark the file as labels, as with gdal_translate -mo LAYER_TYPE=thematic"
	}
	text := call.Def.Name + ": the image looks like classes or labels, and averaging invents new ones between them; " + remedy
	return call.with(mayBeClassesKey, value{text: text})
}

// classesIn weighs a row as evidence for a classWatch. Two flat areas with a gap between their values support it, unless they
// are black and white, as on a scanned page. A row in which most samples differ from their neighbour refutes it.
// So does one with gentle slopes through many shades, as in a radiograph with a blank surround.
func classesIn[T sample](c *watch, row []byte, _ int) (e Evidence) {
	const flat, shortest = 4, 32 // samples of a flat area, and of a row that may refute
	samples, bands := typed[T](row), 1+vec.OneIf(c.pixel.Alpha)
	width := len(samples) / bands
	marker, hasNodata := dtype.GapOf[T](c.pixel.Nodata)
	changes, flatBefore, size := 0, false, bands*vec.SizeOf[T]()
	gentle, shades := 0, uint64(0) // short runs near the value before them, and a bit for each of their values
	for start := 0; start < width; {
		x := start + 1 + commonBytes(row[start*size:], row[(start+1)*size:])/size
		v := float64(samples[start*bands])
		isHidden := (hasNodata && marker.Is(T(v))) || (c.pixel.Alpha && samples[2*start+1] == 0)
		isFlat := x-start >= flat && !isHidden
		switch step := math.Abs(v - float64(samples[max(0, start-1)*bands])); {
		case !isHidden && math.Abs(v-math.Round(v)) > 0.25: // a scale leaves labels near whole numbers
			return refuted
		case isFlat && flatBefore && step > 1 && step != c.pixel.Type.White():
			e = supported
		case !isFlat && step <= 2+math.Abs(v)/16:
			gentle++
			shades |= 1 << (uint(math.Abs(v)) % 61) // a prime, since stretched samples are multiples
		}
		changes, start, flatBefore = changes+1, x, isFlat
	}

	const manyShades = 24
	isShaded := 3*gentle > changes && bits.OnesCount64(shades) > manyShades
	if isShaded || (width >= shortest && 2*changes > width) {
		return refuted
	}
	return e
}

// commonBytes returns how many leading bytes of b equal those of a, which is not shorter. It compares
// words, since every row of a mask or a scanned page passes through it.
func commonBytes(a, b []byte) (n int) {
	for ; n+8 <= len(b); n += 8 {
		if differ := binary.LittleEndian.Uint64(a[n:]) ^ binary.LittleEndian.Uint64(b[n:]); differ != 0 {
			return n + bits.TrailingZeros64(differ)/8
		}
	}
	for n < len(b) && a[n] == b[n] {
		n++
	}
	return n
}
