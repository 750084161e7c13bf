package raster

import (
	"cmp"
	"context"
	"fmt"
	"io/fs"
	"math"
	"slices"
	"strings"

	"halorun/internal/machine"
	"halorun/internal/option"
	"halorun/internal/raster/chunkrows"
	"halorun/internal/storage"
	"halorun/kernels/stats"
)

// Unmeasured returns options for a caller that needs only the header: any range replaces one that is Auto.
func (o Options) Unmeasured() Options {
	if o.Scale != nil && o.Scale.Auto {
		o.Scale = &Scale{Max: 1}
	}
	return o
}

// openMeasured is Open for a Scale that is Auto.
func openMeasured(f storage.File, name string, o Options) (*Reader, error) {
	if _, err := Open(f, name, o.Unmeasured()); err != nil { // before the long part
		return nil, err
	}
	scale, notice, err := Measure(f, name, o, max(1, o.MeasuredPages))
	if err != nil {
		return nil, err
	}
	o.Scale = scale
	r, err := Open(f, name, o)
	if err == nil {
		r.info.Measured, r.info.Notices = scale, append(r.info.Notices, notice)
	}
	return r, err
}

// Measure returns the range for a Scale that is Auto, from all bands of a number of pages, of which the first is
// that of the options. The notice names the range.
func Measure(f storage.File, name string, o Options, pages int) (_ *Scale, notice string, _ error) {
	o.Scale, o.Depth, o.Nodata, o.Measures = nil, DepthKeep, cmp.Or(o.Nodata, NodataFile), true
	o.GreyOrRGB, o.Indexes, o.Needs = false, false, nil
	o.Alpha, o.Background, o.Shrink, o.SRGB, o.Apart, o.flattensLast = "", nil, nil, false, false, nil
	r, err := Open(f, name, o)
	if err != nil {
		return nil, "", err
	}
	first := r.info
	survey := stats.New(first.Type, 1, first.Nodata)
	for !survey.Done() {
		tally := survey.NewTally()
		for i := range pages {
			page := o
			page.Page += i
			if pages > 1 {
				r, err = Open(f, name, page)
			}
			if err == nil && (r.info.Type != first.Type || r.info.Nodata != first.Nodata && r.info.Nodata != "") {
				err = &InputError{name, option.Errorf("scale", " auto: pages %d and %d differ in type or nodata; use MIN,MAX", o.Page, page.Page)}
			}
			if err == nil {
				err = r.EachRow(func(row []byte) { survey.Count(tally, row) })
			}
			if err != nil {
				return nil, "", err
			}
		}
		survey.Finish(tally)
	}
	scale, why := scaleOf(survey.Bands()[0])
	return &scale, fmt.Sprintf("%s%v: %s", chose, &scale, why), nil
}

const chose = "option scale=auto chose "

// ChosenScale returns the range that the notice of Measure names, or nil if it is not among the notices.
func ChosenScale(notices []string) *Scale {
	for _, notice := range notices {
		if rest, ok := strings.CutPrefix(notice, chose); ok {
			text, _, _ := strings.Cut(rest, ":")
			scale, _ := ParseScale(text)
			return scale
		}
	}
	return nil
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

// EachRow calls do for all rows, from top to bottom.
func (r *Reader) EachRow(do func(row []byte)) error {
	const chunkBytes = 256 << 10
	in, read := r.info, r.ReadRows
	if err := machine.CheckAddresses(2 * int64(in.Width) * int64(in.PixelBytes())); err != nil {
		return err
	}
	if r.Reading().Chunks.Any() {
		all := []chunkrows.Span{{Hi: in.Height}}
		cache := r.Cache(all, chunkrows.Span{Hi: in.Width}, 0)
		defer cache.Close(fs.ErrClosed)
		read = cache.Reader(all)
	}
	defer r.rewind()
	size := in.Width * in.PixelBytes()
	rows := slices.Collect(slices.Chunk(make([]byte, min(in.Height, chunkBytes/size+1)*size), size))
	for y := 0; y < in.Height; y += len(rows) {
		if ctx := r.file.Context; ctx != nil && ctx.Err() != nil {
			return context.Cause(ctx)
		}
		rows = rows[:min(len(rows), in.Height-y)]
		if err := read(y, rows); err != nil {
			return err
		}
		for _, row := range rows {
			do(row)
		}
	}
	return nil
}
