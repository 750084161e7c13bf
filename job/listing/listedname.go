package listing

import (
	"os"
	"path/filepath"
	"strings"
	"unicode"

	"golang.org/x/text/unicode/norm"
)

// suggestName returns the name of an existing file that a listed name may have been meant for, or "".
// Relative names are looked up in dir. Editors leave blanks, file managers add quotation marks,
// spreadsheets add empty cells, and Windows writes backslashes.
func suggestName(dir, name string) string {
	bare := strings.TrimFunc(name, func(c rune) bool { return isFiller(c) || c == '\'' })
	found, _ := findUnicodeVariant(dir, strings.ReplaceAll(bare, `\`, "/"))
	return found
}

// isFiller reports whether a character may be in a row of empty cells.
func isFiller(c rune) bool {
	return unicode.IsSpace(c) || !unicode.IsGraphic(c) || strings.ContainsRune(`",;`, c)
}

// findUnicodeVariant finds a file whose name equals name after Unicode normalisation. Each element
// of the path may be composed (NFC) or decomposed (NFD).
func findUnicodeVariant(dir, name string) (found string, ok bool) {
	if _, err := os.Lstat(within(dir, name)); err == nil {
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
	entries, _ := os.ReadDir(within(dir, parent)) // without entries, the file is reported as missing
	for _, e := range entries {
		if norm.NFC.String(e.Name()) == norm.NFC.String(base) {
			return parent + e.Name(), true
		}
	}
	return "", false
}
