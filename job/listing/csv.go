package listing

import (
	"bufio"
	"encoding/csv"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
)

// pathTitles are the titles of a column with paths, as plainTitle gives them. The earliest one that
// a header has counts.
const pathTitles = "path filepath imagepath imgpath file filename fname imagefile imagefilename imageurl imagesrc url picture image img imagename input"

const separators = ",;\t|"

var plainTitle = strings.NewReplacer(" ", "", "_", "", "-", "")

// readLines calls take for each line of a list, or for each path if the list is a CSV whose header
// names their column. A first line that isImage is never a header.
func readLines(list io.Reader, isImage func(line string) bool, take func(name string) error) error {
	lines, first := bufio.NewReaderSize(list, maxName), ""
	for slices.Contains([]string{"", "sep=,", "sep=;"}, strings.TrimSpace(first)) { // some exports tell Excel their separator
		b, err := lines.ReadSlice('\n')
		first = string(b)
		if err != nil { // the next read repeats the error
			break
		}
	}

	comma, column, columns := parseHeader(first)
	isName := isImage(strings.TrimSuffix(first, "\n"))
	switch {
	case columns == 0 && !isName && strings.ContainsAny(first, separators):
		second, _ := lines.ReadSlice('\n') // the next read repeats the error
		if isTable(strings.TrimSpace(first), strings.TrimSpace(string(second)), isImage) {
			return fmt.Errorf("the CSV's first line %.100q names no column of files; give that column the title path", strings.TrimSpace(first))
		}
		first += string(second)
		fallthrough
	case columns == 0 || isName:
		return readNames(io.MultiReader(strings.NewReader(first), lines), '\n', take)
	case columns == 1: // its names may have commas without quotes
		return readNames(lines, '\n', take)
	}

	// The empty line stands for the header, so that errors have the right numbers.
	rows := newCSV(io.MultiReader(strings.NewReader("\n"), lines), comma)
	for {
		row, err := rows.Read()
		hasPath := column < len(row)
		harmless := hasPath && errors.Is(err, csv.ErrBareQuote) // such as 12" in a later cell
		switch {
		case err == io.EOF:
			return nil
		case err != nil && !harmless:
			return fmt.Errorf("%w; put the cell in quotes, and double the quotes within it", err)
		case hasPath:
			if err := take(row[column]); err != nil {
				return err
			}
		}
	}
}

// isTable reports whether two lines are rows of a CSV, and not names that contain a separator.
func isTable(first, second string, isImage func(string) bool) bool {
	hasTitles := !strings.ContainsAny(first, "./") && strings.Contains(second, ".")
	for _, comma := range separators {
		cells, _ := newCSV(strings.NewReader(second), comma).Read()
		if len(cells) > 1 && strings.ContainsRune(first, comma) && (hasTitles || slices.ContainsFunc(cells, isImage)) {
			return !isImage(second)
		}
	}
	return false
}

// parseHeader returns the separator of a header, the index of the paths, and the number of columns.
// That is 0 for any other line.
func parseHeader(line string) (comma rune, column, columns int) {
	line = plainTitle.Replace(strings.ToLower(line))
	for title := range strings.FieldsSeq(pathTitles) {
		for _, comma := range separators {
			titles, _ := newCSV(strings.NewReader(line), comma).Read() // another separator may suit its quotes
			if column := slices.Index(titles, title); column >= 0 {
				return comma, column, len(titles)
			}
		}
	}
	return 0, 0, 0
}

func newCSV(text io.Reader, comma rune) *csv.Reader {
	r := csv.NewReader(text)
	r.Comma, r.FieldsPerRecord = comma, -1
	r.TrimLeadingSpace = comma != '\t' // it would drop empty cells
	return r
}
