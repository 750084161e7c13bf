package sink

import (
	"cmp"

	"halorun/internal/byterange"
	"halorun/internal/raster"
	"halorun/internal/rowset"
	"halorun/internal/storage"
	"halorun/kernels"
	"halorun/ranks/plan"
)

// unitBytes is the largest unit in which network file systems cache and write. If two hosts write to the same unit,
// one may overwrite the other's bytes.
const unitBytes = 1 << 20

func (m *member) unit() int64 { return cmp.Or(m.Probe.Unit, unitBytes) }

// sharedUnits returns the units of OUTPUT that contain bytes of more than one member. Only the head writes them. mark
// is the row at which the head has marked the file, or 0.
//
//	unit     0               1               2               3
//	part of │ head ╎ rank 0      ╎ rank 1                  ╎ rank 2 │
//	writes  │ head          │ head          │ rank 1        │ head   │
func sharedUnits(p *plan.Plan, out raster.Output, head, mark int, unit int64) byterange.Set {
	header, rowBytes := out.Layout()
	var s byterange.Set
	add := func(from, to int64) {
		s = s.With(byterange.Range{From: from / unit * unit, To: (to + unit - 1) / unit * unit})
	}
	border := func(row int) {
		if at := header + int64(row)*rowBytes; at%unit != 0 {
			add(at, at+1)
		}
	}
	add(0, header) // the head has already written the header
	marked := byterange.Range{From: header + int64(mark)*rowBytes, To: header + int64(mark)*rowBytes + storage.MarkBytes}
	if mark == 0 {
		add(marked.From, marked.To)
	}
	above, next := head, 0
	for _, run := range p.Last().SortedRuns(p.Threads) {
		part := run.Rank
		if run.Held || !p.Writers[part] {
			part = head
		}
		if run.Rows.Lo > next && next > 0 {
			border(next) // rows finished earlier may not be visible on all hosts yet
			above = -1
		}
		if part != above {
			border(run.Rows.Lo)
		}
		if mark > 0 && run.Rows.Lo <= mark && mark < run.Rows.Hi {
			add(marked.From, marked.To)
		}
		above, next = part, run.Rows.Hi
	}
	if 0 < next && next < out.Height {
		border(next) // the same applies to finished rows below
	}
	return s
}

// touched returns the rows of OUTPUT that have bytes in the extents.
func touched(s byterange.Set, out raster.Output) rowset.Set {
	header, rowBytes := out.Layout()
	var runs rowset.Set
	for _, e := range s {
		if e.To <= header {
			continue
		}
		rows := kernels.Rows{
			Lo: int(max(0, e.From-header) / rowBytes),
			Hi: int((e.To - header + rowBytes - 1) / rowBytes),
		}.Clamp(out.Height)
		runs = runs.With(rows)
	}
	return runs
}
