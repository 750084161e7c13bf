package recipe

import (
	"bytes"
	"math"
	"slices"

	"halorun/internal/metadata"
	"halorun/internal/notice"
	"halorun/internal/raster"
	"halorun/internal/raster/source"
	"halorun/kernels"
)

// Judge returns a Reader that reads nothing, but takes rows of the result. It tells w what users must
// know about their samples in OUTPUT: some are missing, the missing ones look like signal, or the levels
// average classes. Only one goroutine may use the Reader.
func (p *Image) Judge(w *kernels.Watcher) kernels.Reader {
	out, judge := p.Output, p.findMissing(w)
	pixel := kernels.Pixel{Type: out.Type, Alpha: out.Alpha, Nodata: out.Nodata}

	isContinuous := p.Input.HasNoClasses() && p.effect == metadata.KeepsUnits
	if out.Colours() == 1 && !isContinuous && out.AveragesByDefault() {
		judge = w.BeforeLevels(judge, pixel)
	}

	fill, marks := out.Nodata.In(out.Type)
	if out.ZeroesMissing {
		fill = out.FirstBand().Zero()
	}
	if p.addsOutside && marks && (!out.Filled || p.fill != nil) && !math.IsNaN(fill) {
		judge = w.BeforeFilling(judge, pixel, out.PixelBytes(), fill, func(background float64) string {
			return string(raster.FillCommand(out.Image, background))
		})
	}
	return judge
}

// chooseFilling leaves the fill of a resliced NIfTI to FillOutside if samples inside the volume may be missing, too.
func (d *draft) chooseFilling() {
	p, out := d.p, &d.p.Output
	fill, given := out.Fill.In(out.Type)
	_, marks := out.Nodata.In(out.Type)
	fills := (marks && out.ZeroesMissing) || (given && out.Nodata == "nan")
	keepsNaN := out.ZeroesMissing && out.Type.IsFloat() && d.chain.Picks()
	if out.Filled = fills && (d.adapted.MakesMissing || keepsNaN); !out.Filled {
		return
	}
	p.addCorrection("missing voxels after reslice")
	if out.ZeroesMissing && p.effect == metadata.KeepsUnits {
		fill = p.Input.FirstBand().Zero()
	}
	if len(p.Input.Resliced) > 0 {
		p.fill = out.Type.Sample(fill)
	}
}

// FillOutside fills the missing voxels outside a resliced volume or its partners, in rows of a stack from y on. It fills
// none if the stack has only some planes of the volume, or their projection.
func (s *Stack) FillOutside(y int, rows [][]byte) {
	plane := s.Out.PlaneAt(y)
	from := s.Source(plane)
	p, series := s.Plane(from), s.Input.Series
	if p.fill == nil || s.axis != "" || len(series) != 1 || series[0].Z.Size != p.Input.Resliced[0].Planes {
		return
	}
	out, z := p.Output, float64(series[0].Places[from].Z)
	nodata, _ := out.Nodata.In(out.Type)
	for i, row := range rows {
		for at := range len(row) / len(p.fill) {
			if v := out.Type.At(row, at); v != nodata && v == v {
				continue
			}
			x, y := p.place.At(float64(at/out.Channels)+0.5, float64(y+i-s.Out.Top(plane))+0.5)
			isOutside := func(r source.Reslicing) bool { return r.IsOutside(metadata.Vector{x - 0.5, y - 0.5, z}) }
			if slices.ContainsFunc(p.Input.Resliced, isOutside) {
				copy(row[at*len(p.fill):], p.fill)
			}
		}
	}
}

// holdBackNotices leaves the notices about missing samples to Judge, since a formula may fill all of them.
func (p *Image) holdBackNotices() {
	if p.Output.Nodata == "" || p.OnlyTable() {
		return
	}
	p.Input.Notices = slices.DeleteFunc(p.Input.Notices, func(n notice.Notice) bool {
		waits := n.Kind == notice.IfMissing || (n.Kind == notice.Outside && p.Input.Nodata == "nan")
		if waits {
			p.ifMissing.Add(n)
		}
		return waits
	})
}

// findMissing returns the part of Judge for the notices that holdBackNotices has left to it.
func (p *Image) findMissing(w *kernels.Watcher) kernels.Reader {
	t, left := p.Output.Type, p.ifMissing
	nodata, _ := p.Output.Nodata.In(t)
	signs := [][]byte{t.Sample(nodata)}
	if !t.IsFloat() {
		signs = append(signs, t.Sample(p.Output.Nodata.Other(t)))
	}
	return func(_ int, rows [][]byte) error {
		isThere := func(sign []byte) bool {
			return slices.ContainsFunc(rows, func(row []byte) bool { return hasSample(row, sign) })
		}
		if left != nil && slices.ContainsFunc(signs, isThere) {
			for _, n := range left {
				w.Note(string(n.Words()))
			}
			left = nil
		}
		return nil
	}
}

func hasSample(row, sample []byte) bool {
	for {
		at := bytes.Index(row, sample)
		if at < 0 || at%len(sample) == 0 {
			return at >= 0
		}
		row = row[at+len(sample)-at%len(sample):]
	}
}
