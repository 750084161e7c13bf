package listing

import (
	"fmt"
	"io"
	"strings"

	"halorun/internal/csvlist"
	"halorun/internal/raster"
)

// pathTitles are the titles of a column with paths, for csvlist.Open.
const pathTitles = "path filepath imagepath imgpath file filename fname imagefile imagefilename imageurl imagesrc url picture image img imagename input"

// readLines calls take for each line of a list, or for each path if the list is a CSV whose header
// names their column. isFile reports whether a text names a file that exists.
func readLines(list io.Reader, isFile func(text string) bool, take func(name string) error) error {
	namesImage := func(text string) bool {
		looksLikeOne := strings.Contains(text, "://") || raster.ByExtension(text).Name != ""
		return looksLikeOne && !strings.ContainsAny(text, csvlist.Separators) || isFile(text)
	}
	s := csvlist.Open(list, namesImage, pathTitles)
	if !s.HasHeader() && isTable(s.Head, isFile) {
		return fmt.Errorf("no header above the row %.100q names a column of files; give that column the title path", redacted(s.Head[len(s.Head)-1]))
	}
	return s.Read(func(row csvlist.Row) error {
		if s.HasHeader() {
			return take(row.Cells[0])
		}
		return take(row.Text)
	})
}

// isTable reports whether the last of some lines is a row of a CSV, and not a name that contains a separator.
func isTable(lines []string, isFile func(string) bool) bool {
	if len(lines) == 0 {
		return false
	}
	row, above := lines[len(lines)-1], lines[max(0, len(lines)-2)]
	hasTitles := strings.ContainsAny(above, csvlist.Separators) && !strings.ContainsAny(above, "./") && strings.Contains(row, ".")
	return strings.ContainsAny(row, csvlist.Separators) && !isFile(row) && (hasTitles || csvlist.HasCell(row, isFile))
}
