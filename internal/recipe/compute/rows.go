package compute

import (
	"bytes"
	"cmp"
	"fmt"
	"io"
	"math"
	"strconv"

	"halorun/internal/notice"
	"halorun/internal/recipe"
	"halorun/internal/recipe/objects"
	"halorun/internal/table"
	"halorun/internal/worker"
	"halorun/internal/worker/grid"
	"halorun/kernels"
)

// With returns=rows, the result of a block consists of lines of package table: a header, and rows that begin with its Corner.
// Without rows it is empty. Each process checks the columns as soon as a call returns, and the head checks those of all.

// placeRows checks the rows that the code has returned for a block, and adds the block's position to their own.
// It leaves out the rows in the padding, and with in-halo=drop those in the halo.
func (c Caller) placeRows(columns *table.Same, code kernels.UserCode, b worker.Block, lines []byte) ([]byte, error) {
	const slack = 1.0 / 2048 // of a pixel: two blocks may round a centroid on their seam differently
	at := b.Corner()
	header, rows := cutHeader(lines)
	if err := c.checkColumns(columns, code, at, header); err != nil {
		return nil, err
	}
	placed := append(make([]byte, 0, len(lines)+len(lines)/8), header...)
	for row := range bytes.Lines(rows) {
		start := len(placed)
		var inHalo, inPadding bool
		for axis, offset := range at {
			end := bytes.IndexAny(row, ",\n")
			if end < 0 {
				return nil, table.ErrDamaged
			}
			cell := string(row[:end])
			v, err := strconv.ParseFloat(cmp.Or(cell, "0"), 64) // an empty cell lies within the block
			if err != nil {
				return nil, table.ErrDamaged
			}
			if n, err := strconv.ParseInt(cell, 10, 64); err == nil && n+int64(offset) >= n {
				placed = strconv.AppendInt(placed, n+int64(offset), 10)
			} else if cell != "" {
				placed = table.AppendFloat(placed, v+float64(offset), 64)
			}
			placed, row = append(placed, row[end]), row[end+1:]

			halo, pad := code.Halo, code.Pad
			if axis == 2 {
				halo, pad = code.HaloZ, code.PadZ
			}
			within := func(lo, hi int, margin float64) bool {
				return float64(lo)-margin <= v+slack && v+slack < float64(hi)+margin
			}
			if offset == 0 && v > -0.5 { // the left half of the image's first pixel has no neighbour
				v = max(v, 0)
			}
			core := b.Core[axis]
			inHalo = inHalo || halo > 0 && within(-halo, max(core, pad)+halo, 0.5) && !within(0, core, 0)
			inPadding = inPadding || within(core+halo, pad+halo, 0)
		}
		placed = append(placed, row...)
		if inPadding || inHalo && code.InHalo == "drop" {
			placed = placed[:start]
		}
	}
	return placed, nil
}

func cutHeader(lines []byte) (header, rows []byte) {
	n := bytes.IndexByte(lines, '\n') + 1
	return lines[:n], lines[n:]
}

// checkColumns returns a *worker.Error if the header of a block differs from the earlier ones.
func (c Caller) checkColumns(columns *table.Same, code kernels.UserCode, at worker.Corner, header []byte) error {
	if len(header) == 0 {
		return nil
	}
	err := columns.Check(header, func() string {
		if c.Plane != nil {
			return fmt.Sprintf("page %d, block at %v", c.Page, at)
		}
		return fmt.Sprintf("block at %v", at)
	})
	if err != nil {
		return &worker.Error{Text: notice.Textf("%s: %v", code.Op, err)}
	}
	return nil
}

// returnedRows are the Lines of code that returns rows.
type returnedRows struct {
	image  *recipe.Image
	caller Caller
	kept   *kernels.BlockRows
}

// Sources implements Lines.
func (r returnedRows) Sources() ([]objects.Source, error) {
	return []objects.Source{objects.SourceOf(r.kept.Results())}, nil
}

// Send implements Lines.
func (r returnedRows) Send(send func(piece []byte) error) (err error) {
	var piece []byte
	for from := objects.SourceOf(r.kept.Results()); ; {
		if piece, err = from(piece[:0]); err == nil {
			err = send(piece)
		}
		if err != nil || len(piece) == 0 {
			return err
		}
	}
}

// NoRows returns the header of a table of code that has returned no rows.
func NoRows() []table.Column { return worker.PlaceColumns(kernels.UserCode{}) }

// Write implements Lines.
func (r returnedRows) Write(to io.Writer, all ...objects.Source) error {
	const atOnce = 1 << 20 // bytes
	g, columns, latest := r.image.Stages[r.image.TableStages()-1].Grid(), new(table.Same), -1
	header := table.AppendHeader(nil, worker.PlaceColumns(g.Code))
	places, axes := r.image.RowPlaces(header), len(worker.Axes(g.Code))
	lines := appendPlacedHeader(r.image.TableFrame().Append(nil), header, places)
	var row []byte // the part that has arrived
	err := objects.Merge(all, func(block int, rows []byte) (err error) {
		if block != latest { // otherwise this is the rest of a long result
			var own []byte
			own, rows = cutHeader(rows)
			if err := r.caller.checkColumns(columns, g.Code, grid.CornerOf(g, block), own); err != nil {
				return err
			}
			if len(own) > 0 && !bytes.Equal(own, header) {
				places = r.image.RowPlaces(own)
				header, lines = append(header[:0], own...), appendPlacedHeader(lines, own, places)
			}
		}
		latest = block
		for part := range bytes.Lines(rows) {
			row = append(row, part...)
			if whole, ok := bytes.CutSuffix(row, []byte("\n")); ok {
				lines, row = appendPlacedRow(lines, whole, axes, places), row[:0]
			}
		}
		if len(lines) >= atOnce {
			_, err = to.Write(lines)
			lines = lines[:0]
		}
		return err
	})
	if err == nil {
		_, err = to.Write(lines)
	}
	return err
}

// Close implements Lines. The decision has all the memory.
func (returnedRows) Close() {}

func appendPlacedHeader(b, header []byte, places []recipe.RowPlace) []byte {
	b = append(b, header[:len(header)-1]...)
	for _, place := range places {
		b = table.Added(place.Name, table.Float64).Append(append(b, ','))
	}
	return append(b, '\n')
}

// appendPlacedRow appends a row and its places. The row begins with a cell for each axis.
func appendPlacedRow(b, row []byte, axes int, places []recipe.RowPlace) []byte {
	b = append(b, row...)
	cells := bytes.SplitN(row, []byte(","), axes+1)
	for _, place := range places {
		sum := place.Factors[3]
		for i, cell := range cells[:axes] {
			v, err := strconv.ParseFloat(string(cell), 64)
			if err != nil {
				v = math.NaN()
			}
			sum += float64(place.Factors[i] * v)
		}
		b = table.AppendFloat(append(b, ','), sum, 64)
	}
	return append(b, '\n')
}
