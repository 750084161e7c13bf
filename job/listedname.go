package job

import (
	"os"
	"path/filepath"
	"strings"
	"unicode"

	"golang.org/x/text/unicode/norm"

	"halorun/internal/storage"
)

// resolveListedName returns the name of the existing file that a line of an input list refers to.
// Relative names are looked up in dir. It returns the line unchanged if it finds no file, and ""
// for a spreadsheet row of empty cells.
//
// It undoes what other programs do to names: editors leave trailing blanks, file managers add
// quotation marks, spreadsheets add empty cells, Windows writes backslashes, and macOS decomposes
// accented letters.
func resolveListedName(dir, line string) string {
	trimmed := strings.TrimSpace(line)
	cell := strings.TrimFunc(line, func(c rune) bool { return unicode.IsSpace(c) || c == ',' || c == ';' })
	if strings.Trim(cell, `",;`) == "" {
		return ""
	}
	for _, name := range []string{
		strings.TrimRight(line, " \t"), trimmed, strings.Trim(trimmed, `"`), strings.Trim(trimmed, "'"), cell, unquote(cell),
	} {
		for _, name := range []string{name, strings.ReplaceAll(name, `\`, "/")} {
			if found, ok := findUnicodeVariant(dir, name); ok {
				return found
			}
		}
	}
	return line
}

// unquote returns the text of a quoted cell, in which a quotation mark is doubled.
func unquote(cell string) string {
	return strings.ReplaceAll(strings.Trim(cell, `"`), `""`, `"`)
}

// findUnicodeVariant finds a file whose name equals name after Unicode normalisation. Each element
// of the path may be composed (NFC) or decomposed (NFD).
func findUnicodeVariant(dir, name string) (found string, ok bool) {
	within := func(name string) string {
		if filepath.IsAbs(name) {
			return name
		}
		return storage.Join(dir, name)
	}
	if _, err := os.Lstat(within(name)); err == nil {
		return name, true
	}
	if norm.NFC.String(name) == norm.NFD.String(name) {
		return "", false // there is only one form
	}
	parent, base := filepath.Split(name)
	if above := strings.TrimRight(parent, "/"); above != "" {
		if above, ok = findUnicodeVariant(dir, above); !ok {
			return "", false
		}
		parent = above + "/"
	}
	entries, _ := os.ReadDir(within(parent)) // without entries, the file is reported as missing
	for _, e := range entries {
		if norm.NFC.String(e.Name()) == norm.NFC.String(base) {
			return parent + e.Name(), true
		}
	}
	return "", false
}
