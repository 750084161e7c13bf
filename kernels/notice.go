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

// Meant returns a text for each rotate whose default for expand the user has spelled out, and that otherwise gets a
// notice. The normalised form of a chain does not show this, so the list goes beside it, to Meaning.
func (c Chain) Meant() (calls []string) {
	for _, call := range c {
		if call.cutsCorners() && !call.Args["expand"].omitted {
			calls = append(calls, call.String()+" expand")
		}
	}
	return calls
}

// Meaning returns the chain with the notices that it had when Meant returned the given calls.
func (c Chain) Meaning(meant []string) Chain {
	c = slices.Clone(c)
	for i, call := range c {
		if call.cutsCorners() {
			c[i] = call.with("expand", value{omitted: !slices.Contains(meant, call.String()+" expand")})
		}
	}
	return c
}

func (c Call) cutsCorners() bool { return c.Def.Name == "rotate" && !c.Args.Bool("expand") }

// mayBeClassesKey is the key of Args for a call that mixes one band, which no file has
// marked as labels. Its text is the notice.
const mayBeClassesKey = " may be classes"

// classWatch returns the watch for a notice that holds if such a band consists of flat areas.
func classWatch(text string, p Pixel, next *watch) *watch {
	return &watch{all: true, text: text, next: next, weigh: func(row []byte, _ int) Evidence { return classesIn(p, row) }}
}

// BeforeLevels returns a Reader that reports to w whether rows of one band look like classes, which the levels of a
// pyramid would mix.
func (w *Watcher) BeforeLevels(read Reader, p Pixel) Reader {
	const text = "the image looks like classes or labels, and its smaller levels are averages; add option pyramid-filter=mode"
	return w.watching(read, classWatch(text, p, nil), p.Type.Bytes())
}

// forClasses returns the call with mayBeClassesKey if it needs that. After a call that has mixed them,
// classes no longer look like classes.
func (a *Adapted) forClasses(call Call) Call {
	c := a.Result
	areMixed := len(a.Chain) > 0 && a.Chain[len(a.Chain)-1].mixes()
	isChosen := call.resamplesVoxels() && !call.Args["filter"].omitted
	// With calc:expr=b1, users ask for plain numbers; see forLabels.
	isChosen = isChosen || slices.ContainsFunc(a.Chain, func(c Call) bool { return c.Def.Formula && c.Args.Text("expr") == "b1" })
	if !call.mixes() || areMixed || c.Colours != 1 || c.Labels || c.Lossy || isChosen {
		return call
	}

	remedy := "median, erode, dilate, open and close keep them"
	if _, hasFilter := call.Args["filter"]; hasFilter {
		remedy = "add filter=nearest-exact"
	} else if call.Def.Group == groupSize {
		remedy = "to have them picked, mark the file as labels: a NIfTI by its intent, others as with gdal_translate -mo LAYER_TYPE=thematic"
	}
	text := call.Def.Name + ": the image looks like classes or labels, and averaging invents new ones between them; " + remedy
	return call.with(mayBeClassesKey, value{text: text})
}

// classesIn weighs a row as evidence for a classWatch. Two flat areas with a gap between their values support it, unless they
// are black and white, as on a scanned page. A row in which most samples differ from their neighbour refutes it.
// So does one with gentle slopes through many shades, as in a radiograph with a blank surround.
func classesIn(p Pixel, row []byte) (e Evidence) {
	const flat, shortest = 4, 32 // samples of a flat area, and of a row that may refute
	t, bands, isMissing := p.Type, 1+vec.OneIf(p.Alpha), p.missing()
	size := bands * t.Bytes()
	width, changes, flatBefore := len(row)/size, 0, false
	gentle, shades := 0, uint64(0) // short runs near the value before them, and a bit for each of their values
	for start := 0; start < width; {
		x := start + 1 + commonBytes(row[start*size:], row[(start+1)*size:])/size
		v, before := t.At(row, start*bands), t.At(row, max(0, start-1)*bands)
		isHidden := isMissing(v) || (p.Alpha && t.At(row, 2*start+1) == 0)
		isFlat, step := x-start >= flat && !isHidden, math.Abs(v-before)
		hasGap := step > 1 || (t.IsFloat() && step == 1)
		switch isBilevel := min(v, before) == 0 && step == t.White(); {
		case !isHidden && math.Abs(v-math.Round(v)) > 0.25: // a scale leaves labels near whole numbers
			return refuted
		case isFlat && flatBefore && hasGap && !isBilevel:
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

// missing returns a function that reports whether a sample is NaN or the nodata value.
func (p Pixel) missing() func(v float64) bool {
	nodata, marks := p.Nodata.In(p.Type)
	return func(v float64) bool { return v != v || (marks && v == nodata) }
}

// roundingWatch returns the watch for the samples of a part of each pixel, before they become float32.
func roundingWatch(of part, next *watch) *watch {
	t := of.InPixel.Type
	rounds := map[dtype.Type]func([]byte, func(float64) bool) bool{
		dtype.Int32: rounds[int32], dtype.Uint32: rounds[uint32], dtype.Int64: rounds[int64], dtype.Uint64: rounds[uint64],
		dtype.Float64: rounds[float64],
	}[t]
	if rounds == nil {
		return next
	}

	n := notice.Of("%v samples became float32, which has about 7 digits", t).Advise("only operations such as crop, flip and resize:filter=nearest keep them")
	isMissing := of.InPixel.missing()
	return &watch{text: string(n.Words()), next: next, weigh: func(row []byte, pixelBytes int) Evidence {
		size := of.In.Channels
		if size == pixelBytes {
			size, pixelBytes = len(row), len(row)
		}
		for at := of.at; at < len(row); at += pixelBytes {
			if rounds(row[at:at+size], isMissing) {
				return supported
			}
		}
		return 0
	}}
}

// rounds reports whether float32 cannot hold some valid sample.
func rounds[T int32 | uint32 | int64 | uint64 | float64](samples []byte, isMissing func(float64) bool) bool {
	for _, v := range dtype.View[T](samples) {
		isExact := float64(float32(v)) == float64(v) && T(float64(v)) == v // float64 may round 64 bits, too
		if !isExact && !isMissing(float64(v)) {
			return true
		}
	}
	return false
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
