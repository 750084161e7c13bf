package raster

import (
	"cmp"
	"context"
	"fmt"
	"io/fs"
	"math"
	"slices"

	"halorun/internal/metadata"
	"halorun/internal/notice"
	"halorun/internal/option"
	"halorun/internal/raster/chunkrows"
	"halorun/internal/samples"
	"halorun/internal/storage"
	"halorun/kernels/stats"
)

// Unmeasured returns options for a caller that needs only the header. An arbitrary range replaces a
// Scale that is Auto, so that Open does not read all samples.
func (o Options) Unmeasured() Options {
	if o.Scale != nil && o.Scale.Auto {
		o.Scale = &Scale{Max: 1}
	}
	return o
}

// measureScale returns the range for a Scale that is Auto, and otherwise nil. It measures all bands
// of all planes, so that these can be compared. The notice names the range.
func measureScale(f storage.File, name string, o Options) (*Scale, notice.List, error) {
	if o.Scale == nil || !o.Scale.Auto {
		return nil, nil, nil
	}
	trial, err := open(f, name, o.Unmeasured()) // fails before the long part
	if err != nil {
		return nil, nil, err
	}
	trial.discard()

	o.Known, o.Scale, o.Depth, o.Nodata = nil, nil, DepthKeep, cmp.Or(o.Nodata, NodataFile)
	o.Policy.Depth, o.Policy.Palette = samples.StoredValue, samples.Colours
	if o.Policy.Alpha == samples.AlphaForCaller {
		o.Policy.Alpha = samples.NoAlpha
	}
	o.Needs, o.With, o.Shrink = nil, nil, 0
	o.Alpha, o.Background = "", nil
	o.GreyOrRGB, o.SRGB, o.Parallel = false, false, false

	r, err := open(f, name, o)
	if err != nil {
		return nil, nil, err
	}
	defer r.discard()
	first := r.Info()
	for i := 0; first.Stack != nil && i < len(first.Stack.Forms); i++ {
		if f := first.Stack.Forms[i]; f.Info.Type != first.Type || f.Info.Nodata != first.Nodata && f.Info.Nodata != "" {
			return nil, nil, &InputError{Name: name, Err: option.Errorf("scale", " auto: pages %d and %d differ in type or nodata; use MIN,MAX", r.stack.Page(0), r.stack.Page(f.Plane))}
		}
	}
	eachRow := r.EachRow
	if first.Stack != nil {
		eachRow = r.stack.eachRow
	}
	survey := stats.New(first.Type, 1, first.Nodata)
	for !survey.Done() {
		tally := survey.NewTally()
		if err := eachRow(func(row []byte) { survey.Count(tally, row) }); err != nil {
			return nil, nil, err
		}
		survey.Finish(tally)
	}
	scale, why := scaleOf(survey.Bands()[0])
	n := notice.Hint.Of("option scale=auto chose %v: %s", &scale, why)
	if first.Kind == metadata.Measurements || first.NotRGB {
		n.Fact += " of all bands together"
		n = n.Advise("instead, autocontrast:each-band=true stretches each")
	}
	return &scale, notice.List{n}, nil
}

// scaleOf returns the range for the statistics of all samples, and its reason.
func scaleOf(b stats.Band) (s Scale, why string) {
	// The numbers are short enough to be typed again, unless that would move them within their range.
	of := func(least, most float64) Scale {
		least, most = max(least, -math.MaxFloat64/2), min(most, math.MaxFloat64/2)
		for digits := 7; digits < 17; digits++ {
			s, err := ParseScale(fmt.Sprintf("%.*g,%.*g", digits, least, digits, most))
			if err == nil && max(math.Abs(s.Min-least), math.Abs(s.Max-most)) <= (most-least)/1e6 {
				return *s
			}
		}
		return Scale{Min: least, Max: most}
	}
	low, high := b.Percentiles[0], b.Percentiles[len(b.Percentiles)-1]
	if s = of(low, high); s.Min < s.Max {
		return s, "the 0.5 and 99.5 percentiles"
	}
	if s = of(b.Min, b.Max); s.Min < s.Max {
		return s, "minimum and maximum, because the 0.5 and 99.5 percentiles are equal"
	}
	if s = of(b.Min, b.Min+max(1, math.Abs(b.Min)/1e6)); s.Min < s.Max {
		return s, "all samples are equal, and become black"
	}
	return Scale{Max: 1}, "no sample is valid"
}

// eachRow calls do for all rows of all planes, in any order.
func (s *Stack) eachRow(do func(row []byte)) error {
	strips, wanted := s.Numberings(), make([][]chunkrows.Span, len(s.Forms))
	for plane := range s.Count {
		if i := s.FormOf(plane); strips[i] != nil && strips[i].Depth > 1 {
			wanted[i] = slices.AppendSeq(wanted[i], strips[i].Runs(plane, chunkrows.Span{Hi: s.Forms[i].Info.Height}))
			continue
		}
		r, err := s.Plane(plane)
		if err == nil {
			err = cmp.Or(r.EachRow(do), r.Close())
		}
		if err != nil {
			return err
		}
	}
	for i, numbers := range wanted {
		if numbers == nil {
			continue
		}
		if err := s.eachNumber(strips[i], numbers, do); err != nil {
			return err
		}
	}
	return nil
}

// eachNumber calls do for the wanted rows, which n numbers across the planes of a form. It sorts
// wanted, so that planes which share chunks are read together.
func (s *Stack) eachNumber(n *Numbering, wanted []chunkrows.Span, do func(row []byte)) error {
	in := n.Info
	slices.SortFunc(wanted, func(a, b chunkrows.Span) int { return a.Lo - b.Lo })
	cache, done := s.Cache(n, wanted, chunkrows.Span{Hi: in.Width}, 0)
	defer done()
	defer cache.Close(fs.ErrClosed)
	read, rows := cache.Reader(wanted), [][]byte{make([]byte, in.Width*in.PixelBytes())}
	for _, run := range wanted {
		for y := run.Lo; y < run.Hi; y++ {
			if err := cmp.Or(s.file.In.Context.Err(), read(y, rows)); err != nil {
				return cmp.Or(context.Cause(s.file.In.Context), err)
			}
			do(rows[0])
		}
	}
	return nil
}
