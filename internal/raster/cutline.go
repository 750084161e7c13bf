package raster

import (
	"cmp"
	"encoding/binary"
	"slices"
	"strconv"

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

// CutGrid is an image of a size, which lies on a plane of INPUT as At says.
type CutGrid struct {
	In            Info
	Width, Height int
	At            metadata.Placement
}

// gridOf returns the grid on which the polygons are drawn, or an error if the file has none.
func (m *Mask) gridOf(g CutGrid) (view.Grid, error) {
	if m.vectors == nil {
		return view.Grid{}, m.blame(notice.Errorf("it is an image; name a file of polygons, or use it in calc with option with"))
	}
	g.In.OnFull = g.At.On(cmp.Or(g.In.OnFull, metadata.Identity))
	grid := view.Grid{Name: m.input.name, Width: g.Width, Height: g.Height, Image: g.In.Placed(g.At)}
	grid.OnFull = g.In.OnFull
	return grid, nil
}

// Polygon is a feature that gets a file of its own.
type Polygon struct {
	Number int    `json:"number"` // from 1
	Name   string `json:"name"`   // the value of Patches.Property, or else the number
}

// Polygons returns the features that lie in any of some grids, and the number of all features.
// If none lies there, the error wraps polygons.ErrNoOverlap.
func (m *Mask) Polygons(grids []CutGrid, property string) (inside []Polygon, features int, err error) {
	var touches []bool
	for _, g := range grids {
		grid, err := m.gridOf(g)
		if err != nil {
			return nil, 0, err
		}
		if touches == nil {
			touches = make([]bool, m.vectors.Features())
		}
		d, _, err := m.draw(0, grid)
		if err == nil {
			err = d.MarkTouching(m.file.In.Context, touches)
		}
		if err != nil {
			return nil, 0, m.blame(err)
		}
	}

	names := make([]string, len(touches))
	if property != "" {
		if _, names, err = m.vectors.Texts(property); err != nil {
			return nil, 0, m.blame(err)
		}
	}
	for i, name := range names {
		if touches[i] {
			inside = append(inside, Polygon{i + 1, cmp.Or(name, strconv.Itoa(i+1))})
		}
	}
	if inside == nil {
		_, err = m.census() // its error says why no polygon lies in the image
	}
	return inside, len(touches), err
}

// Cut draws the polygons on a grid.
func (m *Mask) Cut(g CutGrid) (*Cutout, notice.List, error) {
	grid, err := m.gridOf(g)
	if err != nil {
		return nil, nil, err
	}
	drawn, notices, err := m.ofPolygons(0, grid)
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
