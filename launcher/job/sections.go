package job

import (
	"bufio"
	"fmt"
	"io"
	"slices"
	"strings"

	"halorun/internal/recipe"
	"halorun/internal/recipe/objects"
	"halorun/ranks/folder"
)

// section is the part of a table that belongs to one picture.
type section struct {
	picture string
	page    int // 0 unless its pages are pictures
	rows    *folder.Rows
}

// joinSections writes one CSV table with the columns of all sections, and returns the number of rows. paged
// asks for the column page, even if no section is a stack.
func joinSections(to io.Writer, from *folder.RowsReader, all []section, paged bool) (count int64, _ error) {
	columns, stacks, err := columnsOf(from, all)
	if err != nil {
		return 0, err
	}
	withPage := slices.Concat([]string{recipe.PageColumn}, columns)
	paged = paged || slices.Contains(stacks, true)
	header := columns
	if paged {
		header = withPage
	}
	w, buffer := bufio.NewWriterSize(to, 1<<20), make([]byte, 64<<10)
	fmt.Fprintf(w, "picture,%s\n", strings.Join(header, ",")) // later writes return an error again
	for i, s := range all {
		rows := &objects.Section{To: w, Columns: columns, Before: objects.TextCell(s.picture) + ","}
		if stacks[i] {
			rows.Columns = withPage
		} else if paged {
			rows.Before += fmt.Sprint(max(1, s.page), ",")
		}
		from.Start(s.rows)
		if _, err := io.CopyBuffer(rows, from, buffer); err != nil {
			return 0, err
		}
		count += rows.Rows
	}
	return count, w.Flush()
}

// columnsOf returns the columns of all sections without the page, and for each section whether it is a stack's.
func columnsOf(from *folder.RowsReader, all []section) (columns []string, stacks []bool, _ error) {
	columns = new(objects.Layout).Columns()
	var axes []string
	lines, known := bufio.NewReader(from), make(map[string]bool)
	for _, s := range all {
		from.Start(s.rows)
		lines.Reset(from)
		header, err := lines.ReadString('\n')
		if err != nil {
			return nil, nil, err
		}
		header, isStack := strings.CutPrefix(strings.TrimSuffix(header, "\n"), recipe.PageColumn+",")
		stacks = append(stacks, isStack)
		if !known[header] {
			own, ownAxes := recipe.CutAxes(strings.Split(header, ","))
			columns, axes, known[header] = objects.Union(columns, own), append(axes, ownAxes...), true
		}
	}
	_, axes = recipe.CutAxes(axes)
	return append(columns, axes...), stacks, nil
}
