package ranks

import (
	"halorun/internal/raster"
	"halorun/internal/storage"
	"halorun/kernels"
)

// blockBytes is the largest unit in which network file systems cache and write. If two hosts write
// to the same unit, one may overwrite the other's bytes.
const blockBytes = 1 << 20

// shared returns the blocks of OUTPUT that contain bytes of more than one member. Only the head
// writes these blocks. There are none if all writers are on one host. mark is the row at which the
// head has marked the file, or 0. host returns the host of a member.
//
//	block    0               1               2               3
//	part of │ head ╎ rank 0      ╎ rank 1                  ╎ rank 2 │
//	writes  │ head          │ head          │ rank 1        │ head   │
func (p Plan) shared(out raster.Output, head, mark int, host func(int) string, block int64) raster.Extents {
	remote := false
	for m, writes := range p.Writers {
		remote = remote || writes && host(m) != host(head)
	}
	if !remote {
		return nil
	}
	header, rowBytes := out.Layout()
	var s raster.Extents
	add := func(from, to int64) {
		from, to = from/block*block, (to+block-1)/block*block
		if n := len(s); n > 0 && from <= s[n-1].To {
			s[n-1].To = max(s[n-1].To, to)
			return
		}
		s = append(s, raster.Extent{From: from, To: to})
	}
	border := func(row int) {
		if at := header + int64(row)*rowBytes; at%block != 0 {
			add(at, at+1)
		}
	}
	add(0, header) // the head has already written the header
	marked := raster.Extent{From: header + int64(mark)*rowBytes, To: header + int64(mark)*rowBytes + storage.MarkBytes}
	if mark == 0 {
		add(marked.From, marked.To)
	}
	above, next := head, 0
	for _, run := range p.Stages[len(p.Stages)-1].sortedRuns(p.Lanes) {
		part := run.rank
		if run.held || !p.Writers[part] {
			part = head
		}
		if run.tile.Lo > next && next > 0 {
			border(next) // rows finished earlier may not be visible on all hosts yet
			above = -1
		}
		if part != above {
			border(run.tile.Lo)
		}
		if mark > 0 && run.tile.Lo <= mark && mark < run.tile.Hi {
			add(marked.From, marked.To)
		}
		above, next = part, run.tile.Hi
	}
	if 0 < next && next < out.Height {
		border(next) // the same applies to finished rows below
	}
	return s
}

// touched returns the rows of OUTPUT that have bytes in the extents, as sorted runs without
// overlap.
func touched(s raster.Extents, out raster.Output) []kernels.Rows {
	header, rowBytes := out.Layout()
	var runs []kernels.Rows
	for _, e := range s {
		if e.To <= header {
			continue
		}
		rows := kernels.Rows{
			Lo: int(max(0, e.From-header) / rowBytes),
			Hi: int((e.To - header + rowBytes - 1) / rowBytes),
		}.Clamp(out.Height)
		if n := len(runs); n > 0 && rows.Lo <= runs[n-1].Hi {
			runs[n-1].Hi = max(runs[n-1].Hi, rows.Hi)
		} else if rows.Len() > 0 {
			runs = append(runs, rows)
		}
	}
	return runs
}

// limitWrites restricts this member's writes to the bytes of OUTPUT that the plan assigns to it.
func (r *Rank) limitWrites() {
	shared := r.plan.Shared
	if r.sink == nil || !r.writes || !r.sink.Direct() {
		return
	}
	all := r.sink.all
	r.sink.Writer = all
	if len(shared) == 0 && r.probe.Wrote == nil {
		return
	}
	if r.isHead() {
		r.sink.Writer = raster.Clipped(all, r.probe.watch(func(x raster.Extent) raster.Extents { return raster.Extents{x} }))
		r.sink.shared = raster.Clipped(all, r.probe.watch(shared.Inside))
	} else {
		r.sink.Writer = raster.Clipped(all, r.probe.watch(shared.Outside))
	}
}
