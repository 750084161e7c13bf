package view

import (
	"image"
	"maps"
	"math"
	"slices"
	"sync"

	"halorun/internal/metadata"
	"halorun/internal/notice"
	"halorun/internal/option"
	"halorun/internal/raster/source"
	"halorun/internal/rowbuf"
	"halorun/internal/samples"
	"halorun/kernels/dtype"
	methods "halorun/kernels/projection"
)

// projection reduces each stack of planes to one plane, such as its maximum along z. It works on
// one area (a piece) at a time. Page i is plane i of each stack.
type projection struct {
	*group
	method string
	out    source.Info
	step   *samples.Step // from out to the delivered samples; nil if they are the same

	reducer methods.Reducer
}

// newProjection returns a source with one plane for each stack. A stack lists the planes of from
// that are reduced to that plane.
func newProjection(from source.Planes, stacks [][]int, method string, o source.Request) (*projection, error) {
	p, pages := &projection{method: method}, o
	widens, gain := methods.Widens(method), 1.0
	if widens && o.Scale.IsWindow() {
		return nil, option.Errorf("scale", " window does not fit the %s of planes; use MIN,MAX or auto", method)
	}
	if widens { // the options convert the result, whose range is not that of the pages
		pages.Depth, pages.Scale, pages.GreyOrRGB, pages.Alpha = samples.Keep, nil, false, samples.Drop
		pages.MaskAsNodata, pages.HiddenAsNaN = true, true // any other value would change the white pixels
	}
	first, err := from.Open(stacks[0][0], pages)
	if err != nil {
		return nil, err
	}
	p.group = &group{View: source.ViewOf(first), planes: from, stacks: stacks, check: p.checkPage}
	h := p.Header
	p.out = h.Info
	nameMayVary := h.IsMap() && h.FileBand(0).Name != "" && h.File.Listed == "" // a list has compared its files
	if !o.Bare && (len(h.Meta.Items()) > 0 || nameMayVary) {
		if last, err := from.Open(slices.Max(stacks[0]), pages); err == nil { // reading reports the error
			h.CompareWith(last.Describe().Image)
			last.Close()
		}
	}
	if widens {
		err = p.widen(h, len(stacks[0]), o)
	} else if o.Scale != nil && (method == methods.Mean || methods.Gathers(method)) { // it would cut off samples before they are averaged
		pages.Depth, pages.Bands, gain = samples.Float, h.Step.Picked, h.Type.White()
		if h.Alpha && h.Mask != metadata.MaskIsAlpha && o.Alpha != samples.Keep { // chosen bands would leave it out
			pages.Alpha, h.Corrections = samples.Keep, append(h.Corrections, "alpha of a scaled projection")
		}
	}
	if err == nil {
		p.request = pages
		p.describe(from.Arranged())
		err = p.survey()
	}
	if err != nil {
		p.Close()
		return nil, err
	}
	p.reducer = methods.Reducer{
		Method: method, In: samplesOf(p.in), Out: samplesOf(&p.out), Gain: gain,
		Bands: p.in.Channels, Alpha: p.out.Alpha, Hides: p.hides(), Scratch: o.Scratch,
	}
	p.choosePieces()
	return p, nil
}

func samplesOf(in *source.Info) methods.Samples {
	return methods.Samples{Type: in.Type, Nodata: in.Nodata}
}

// describe completes the header, and decides which pixels are left out.
func (p *projection) describe(a *source.Arrangement) {
	h := p.Header
	if p.method == methods.Mean && h.HasLabels() {
		h.Kind, h.Classes = metadata.Colours, false
		h.Corrections = append(h.Corrections, "mean of labels")
	}
	if p.out.Mask == metadata.MaskIsAlpha {
		h.Corrections = append(h.Corrections, "masks in projections")
	}
	if _, marks := p.out.Nodata.In(p.out.Type); marks && !p.out.Alpha || p.hides() || p.method == methods.First {
		p.areas = a.Areas
	}
	if asked := p.request.Nodata; h.Stored.HasAlpha() && !p.hides() && asked != samples.Transparent && asked != samples.None {
		h.Notices.Add(notice.Of("transparent pixels count in the projection like any others").Use("nodata=alpha", "{} leaves them out"))
	}
}

// hides reports whether transparent pixels are left out. Otherwise alpha is reduced like any band.
func (p *projection) hides() bool {
	meansMissing := p.out.Mask == metadata.MaskIsAlpha || p.request.Nodata == samples.Transparent
	return p.out.Alpha && (meansMissing || p.method == methods.First)
}

// checkPage implements group.check.
func (p *projection) checkPage(first, other *source.Info, plane int) error {
	switch page := p.stacks[0][0] + 1; {
	case other.Shape() != first.Shape():
		return option.Errorf("project", ": page %d has %s, but page %d has %s", plane+1, other.Shape(), page, first.Shape())
	case other.Nodata != "" && other.Nodata != first.Nodata:
		return option.Errorf("project", ": pages %d and %d differ in their nodata; give the value with option nodata", page, plane+1)
	case first.HasIndexes() && !slices.Equal(other.Palette, first.Palette):
		return errPalettes
	}
	return nil
}

// widen gives the sum, the deviation or the count of n pages its own type, and changes the header
// of the first page to suit it.
func (p *projection) widen(h *source.Header, n int, o source.Request) (err error) {
	result := samplesOf(&h.Info).After(p.method, n)
	p.out.Type, p.out.Nodata = result.Type, result.Nodata
	if p.method == methods.Sum && p.out.Type.IsFloat() && !h.Type.IsFloat() {
		h.Notices.Addf("the sums have type float64, which rounds those beyond 2^53")
	}
	l, all := samples.Plain(h.Channels, 8*p.out.Type.Bytes()), o.ForStep()
	l.Type = p.out.Type
	l.NoRange = notice.Errorf("the %s has type %v, and needs option scale=MIN,MAX or auto: MIN becomes black and MAX white", p.method, l.Type)
	if l.Type == dtype.Uint16 && o.Depth != samples.Eight {
		l.NoRange = nil
	}
	policy := samples.Policy{Depth: samples.KeepDepth}
	if o.GreyOrRGB {
		policy.Depth = samples.GreyOrRGB
	}
	p.step, err = samples.New(l, samples.Options{Policy: policy, Depth: o.Depth, Scale: all.Scale, Nodata: string(p.out.Nodata)})
	if err != nil {
		return err
	}
	told := *h.Step
	told.Converted, told.Gain, told.Offset = true, 0, 0
	if p.method != methods.Count && !losesOffset(h) && h.Meta.HasMeasures() {
		told.Gain, told.Offset = h.Step.Gain*p.step.Gain, h.Step.Gain*p.step.Offset
		h.Corrections = append(h.Corrections, unitOfSums)
		ranges := h.Meta.Items()
		maps.DeleteFunc(ranges, func(name, _ string) bool { return !metadata.RangeItem().MatchString(name) })
		maps.Copy(ranges, h.Meta.Varying)
		h.Meta.Varying = ranges
	}
	h.Step, h.Type, h.Nodata, h.Notices = &told, p.step.Type, p.step.Nodata, append(h.Notices, p.step.Notices...)
	h.Palette, h.Intensities = nil, false
	if h.HasLabels() {
		h.Kind, h.Classes = metadata.Colours, false
	}
	return nil
}

const unitOfSums = "unit of sums" // a correction

// losesOffset reports whether a band has an offset, and then adds a notice. In a sum, it would
// count once for each valid sample.
func losesOffset(h *source.Header) bool {
	has := slices.ContainsFunc(h.FileBands, func(b metadata.Meaning) bool { return b.Offset != 0 })
	if has {
		h.Notices.Addf("the projection uses the stored numbers, without their scale and offset; option unscale applies them first")
	}
	return has
}

// choosePieces chooses the size of pieces, and completes the chunks.
func (p *projection) choosePieces() {
	o, pages := p.request, len(p.stacks[0])
	pixels, gathers := math.MaxInt, methods.Gathers(p.method)
	if gathers {
		pixels = methods.LeastGathered / pages / p.in.PixelBytes()
	}
	if p.hides() {
		pixels /= 8
	}
	p.divide(pixels, p.out.PixelBytes()+p.reducer.WorkBytes())
	if p.areas != nil {
		p.Cost.Occupied = func() ([]image.Rectangle, bool) { return p.areas, true }
	}
	if gathers {
		all := int64(p.pieces.Width) * int64(p.pieces.Height) * int64(p.in.Channels*p.reducer.WorkType().Bytes()*len(p.stacks)) * int64(pages)
		if o.Scratch != nil {
			all = min(all, max(methods.LeastGathered, o.Block))
		}
		p.reducer.Gathered, p.Cost.Work = int(all), p.Cost.Work+all
	}
	p.Cost = p.Cost.WithMemory(&p.Header.Info)
}

// workspace holds the buffers of one goroutine for a piece.
type workspace struct{ pages, result, gathered []byte }

var workspaces = sync.Pool{New: func() any { return new(workspace) }}

func (p *projection) Read(b source.Box) error {
	w := workspaces.Get().(*workspace)
	defer workspaces.Put(w)
	if p.goesByAreas() {
		return p.eachPiece(b, &w.pages, p.firstByAreas)
	}
	return p.eachPiece(b, &w.pages, func(piece source.Box, read pageReader) error {
		rowBytes := piece.Dx() * p.out.PixelBytes()
		w.result = rowbuf.Resized(w.result, len(piece.Planes)*piece.Dy()*rowBytes)
		if err := p.reduce(w, p.pagesAt(piece.Rectangle), read); err != nil {
			return err
		}
		for plane, rows := range piece.Planes {
			for y, row := range rows {
				reduced := w.result[(plane*piece.Dy()+y)*rowBytes:][:rowBytes]
				if p.step != nil {
					p.step.Row(row, [][]byte{reduced}, 0, nil)
				} else {
					copy(row, reduced)
				}
			}
		}
		return nil
	})
}

// reduce fills w.result from some pages.
func (p *projection) reduce(w *workspace, pages []int, read pageReader) error {
	if pages == nil {
		samples.Repeat(w.result, missingPixel(&p.out))
		return nil
	}
	err := p.reducer.Reduce(w.result, len(pages), func(i int) ([]byte, error) { return read(pages[i]) })

	mayReport := p.reducer.SpreadsNaN() && p.in.Type == p.out.Type && p.request.Nodata == ""
	if mayReport && hasNaN(w.result, p.out.Type) {
		p.counter.Add(source.Tally{Damage: source.SpreadNaN})
	}
	return err
}

// hasNaN reports whether some samples of floating point have a NaN.
func hasNaN(samples []byte, t dtype.Type) bool {
	if t == dtype.Float64 {
		return slices.ContainsFunc(dtype.View[float64](samples), math.IsNaN)
	}
	return slices.ContainsFunc(dtype.View[float32](samples), func(v float32) bool { return v != v })
}
