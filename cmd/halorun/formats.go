package main

import (
	"context"
	"fmt"
	"strings"

	"halorun/cmd/halorun/cmdline"
	"halorun/internal/raster"
	"halorun/ranks/folder"
)

// formatRows describes all formats for the manual.
func formatRows() (rows []cmdline.Row) {
	for _, f := range raster.Formats() {
		rows = append(rows, formatRow(f))
	}
	return rows
}

func formatRow(f *raster.Format) cmdline.Row {
	w := f.Writes
	writes := w.Doc + when(w.Alpha, "; also with alpha") + when(len(w.Compressions) > 0, "; --compression "+w.CompressionSyntax()) +
		when(w.MaxSide > 0, fmt.Sprintf("; at most %d pixels a side", w.MaxSide))
	names := "." + strings.Join(f.AllExtensions(), ", .")
	if f.IsBare() {
		names = f.Name
	}
	return cmdline.Row{
		What:    names,
		Meaning: f.Title + when(f.Reads.Doc != "", ". Read: "+f.Reads.Doc) + when(w.Doc != "", ". Written: "+writes),
	}
}

// isImage reports whether a regular file begins like an image.
func isImage(path string) bool {
	return (&folder.Entry{In: path}).Format(context.Background(), raster.Options{}) != ""
}
