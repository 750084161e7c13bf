package raster

import (
	"cmp"
	"encoding/binary"
	"slices"

	"halorun/internal/metadata"
	"halorun/internal/notice"
	"halorun/internal/raster/view"
	"halorun/kernels"
)

// CutlineName is the With.Name of the file of crop:polygons. It is found, identified and opened
// like a mask.
const CutlineName = "--polygons"

// mostCutoutBytes lets a Cutout fit into the 16 MiB of the message that gives a rank its job. It is
// encoded in base64 twice.
const mostCutoutBytes = 8 << 20

// Cutout has the pixels of a grid that lie in some polygons. Processes exchange it as JSON.
type Cutout struct {
	Extent kernels.Area
	// Runs has for each row of the extent the lengths of its gaps and runs, in turn, as varints.
	Runs [][]byte
}

// Inside is a kernels.Sparse for single rows of the extent.
func (c *Cutout) Inside(row kernels.Rows) (runs []kernels.Rows) {
	var run kernels.Rows
	for rest := c.Runs[row.Lo]; len(rest) > 0; {
		gap, n := binary.Uvarint(rest)
		length, m := binary.Uvarint(rest[n:])
		run.Lo = run.Hi + int(gap)
		run.Hi = run.Lo + int(length)
		runs, rest = append(runs, run), rest[n+m:]
	}
	return runs
}

// Cut draws the polygons on an image of a size, which lies on a plane of INPUT as at says.
func (m *Mask) Cut(in Info, width, height int, at metadata.Placement) (*Cutout, notice.List, error) {
	if m.vectors == nil {
		return nil, nil, m.blame(notice.Errorf("it is an image; name a file of polygons, or use it in calc with option with"))
	}
	in.OnFull = at.On(cmp.Or(in.OnFull, metadata.Identity))
	grid := view.Grid{Name: m.input.name, Width: width, Height: height, Image: in.Placed(at)}
	drawn, notices, err := m.ofPolygons(0, grid, in)
	if err != nil {
		return nil, nil, err
	}

	area := m.vectors.drawings[drawn.Planes[0]].Extent()
	if area.Empty() {
		return nil, nil, m.blame(notice.Errorf("no polygon touches one of the series; choose another with option series"))
	}

	c := &Cutout{Runs: make([][]byte, area.Dy())}
	c.Extent = kernels.Area{Rows: kernels.Rows{Lo: area.Min.Y, Hi: area.Max.Y}, Columns: kernels.Rows{Lo: area.Min.X, Hi: area.Max.X}}
	ends, size := slices.Repeat([]int{area.Min.X}, area.Dy()), 4*area.Dy()
	err = m.readPolygons(drawn.Planes[0], area, func(y int, run MaskRow) {
		y -= area.Min.Y
		row := binary.AppendUvarint(c.Runs[y], uint64(run.Lo-ends[y]))
		row = binary.AppendUvarint(row, uint64(run.Hi-run.Lo))
		size += len(row) - len(c.Runs[y])
		c.Runs[y], ends[y] = row, run.Hi
	})
	if size > mostCutoutBytes {
		err = m.blame(notice.Errorf("its edges cross too many rows for crop; name the file in option with, and use calc:expr=where(NAME,b[*],nan)"))
	}
	return c, notices, err
}
