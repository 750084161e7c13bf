package recipe

import "halorun/kernels"

// MayLeaveEmpty reports whether only the first stage reads INPUT, and may leave out its empty space.
func (p *Image) MayLeaveEmpty() bool {
	s := p.Stack
	if s != nil && (len(s.Forms) > 1 || s.Volumes != nil || s.Out.Deep() || s.SharesChunks(0) || !p.Streams()) {
		return false
	}
	return !p.RunsCode() && !p.Untried && !p.HasTable() && p.Stages[0].MayLeaveEmpty()
}

// leaveEmpty makes the first stage leave out empty space. o may be nil.
func (p *Image) leaveEmpty(o *kernels.Occupied) {
	if o == nil || !p.MayLeaveEmpty() {
		return
	}
	read := kernels.Occupied{Blank: o.Blank}
	for _, a := range o.Areas {
		columns := a.Columns.Intersect(p.Columns)
		a.Columns = kernels.Rows{Lo: columns.Lo - p.Columns.Lo, Hi: columns.Hi - p.Columns.Lo}
		read.Areas = append(read.Areas, a)
	}
	p.Stages[0] = p.Stages[0].Within(read)
}
