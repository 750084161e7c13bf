package recipe

import (
	"bufio"
	"fmt"
	"io"

	"halorun/internal/metadata"
	"halorun/internal/notice"
	"halorun/internal/raster"
	"halorun/internal/storage"
	"halorun/internal/table"
	"halorun/kernels"
)

// mostPatchProfile limits the colour profile of a patch. Those of scanners have megabytes.
const mostPatchProfile = 64 << 10

// cutPatches gives the result its Cut. read is the input as carry takes it.
func (d *draft) cutPatches(read raster.Info) {
	p, side := d.p, d.Patches.Side
	if len(p.Output.Meta.ICC) > mostPatchProfile {
		read.Meta.ICC = nil
		p.Input.Notices.Add(notice.Dropped.Of("colour profile dropped: it is too large to be in each patch").Use("profile=srgb", "{} applies it"))
	}

	// A patch gets the metadata of a crop.
	first := *p
	first.Output.Width, first.Output.Height = side, side
	at := func(x, y int) raster.Output {
		patch := first
		patch.place = metadata.Placement{1, 0, float64(x), 0, 1, float64(y)}.On(first.place)
		patch.carry(read)
		return patch.Output
	}
	count := func(length int) int { return (length-side)/d.Patches.Stride + 1 }
	p.Output.Cut = &raster.Cut{Patches: d.Patches, Across: count(p.Output.Width), Down: count(p.Output.Height), At: at}
}

// skipPatches leaves out the patches that an element of Skips.Sets names, and the work for them.
func (p *Image) skipPatches(runs []byte) {
	cut, last := *p.Output.Cut, len(p.Stages)-1
	cut.Skipped = unpackRuns(runs, cut.Across*cut.Down)
	p.Output.Cut, p.Stages[last] = &cut, p.Stages[last].Only(cut.Areas)
}

// Place says how the result lies on the input.
func (p *Image) Place() metadata.Placement { return p.place }

// ListsPieces reports whether a table of the image lists the files of its pieces, and not objects.
func (p *Image) ListsPieces() bool { return p.polygon > 0 || p.Output.OutputKind().Areas != nil }

// pieces yields the file of each piece, and its place in the result.
func (p *Image) pieces(yield func(string, kernels.Area) bool) {
	if p.polygon > 0 {
		yield(p.patchName, kernels.Area{Rows: kernels.Rows{Hi: p.Output.Height}, Columns: kernels.Rows{Hi: p.Output.Width}})
		return
	}
	for a := range p.Output.OutputKind().Areas(p.Output) {
		if !yield(storage.LooseFile(p.patchName, raster.PatchEntry(a.Columns.Lo, a.Rows.Lo)), a) {
			return
		}
	}
}

// ListPieces writes that table. A piece lies where its top left corner does.
func (p *Image) ListPieces(to io.Writer) error {
	placed := *p
	placed.table = &labelPlacement{place: p.place}
	places := placed.RowPlaces(nil)

	columns := []table.Column{{Name: "file", Type: table.Text}}
	for _, name := range []string{"x", "y", "width", "height"} {
		columns = append(columns, table.Column{Name: name, Type: table.Int64})
	}
	for _, place := range places {
		columns = append(columns, table.Column{Name: place.Name, Type: table.Float64})
	}
	shares := p.maskShares
	if shares != nil {
		columns = append(columns, table.Column{Name: "mask_share", Type: table.Float64})
	}
	w := bufio.NewWriter(to) // Flush reports its errors
	line := AppendDate(nil, p.Input.T, p.Input.At.T)
	var corner [2]int // of the result, before it was cut out
	if p.polygon > 0 {
		line = table.AppendConstant(line, table.Column{Name: "polygon", Type: table.Int64}, fmt.Append(nil, p.polygon))
		corner = [2]int{p.cutout.Columns.Lo, p.cutout.Rows.Lo}
	}
	line = table.AppendHeader(placed.TableFrame().Append(line), append(columns, table.Column{Type: table.Outline}))
	_, _ = w.Write(line)

	for file, a := range p.pieces {
		x, y := a.Columns.Lo, a.Rows.Lo
		line = table.AppendText(line[:0], file)
		line = fmt.Appendf(line, ",%d,%d,%d,%d,", corner[0]+x, corner[1]+y, a.Columns.Len(), a.Rows.Len())
		for _, place := range places {
			f := place.Factors
			position := float64(f[0]*float64(x)) + float64(f[1]*float64(y)) + f[3]
			line = append(table.AppendFloat(line, position, 64), ',')
		}
		if shares != nil {
			line, shares = append(table.AppendFloat(line, float64(shares[0])/1e4, 64), ','), shares[1:]
		}

		left, top := int32(x), int32(y)
		right, bottom := int32(a.Columns.Hi), int32(a.Rows.Hi)
		outline := []table.Corner{{X: right, Y: top}, {X: right, Y: bottom}, {X: left, Y: bottom}, {X: left, Y: top}}
		line = append(table.AppendVector(line, table.AppendRing(nil, outline, false)), '\n')
		_, _ = w.Write(line)
	}
	return w.Flush()
}
