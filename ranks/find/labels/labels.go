// Package labels reads tables that say of which kind some images are, as people and spreadsheets
// write them.
package labels

import (
	"errors"
	"fmt"
	"path/filepath"
	"strings"
	"unicode"

	"golang.org/x/text/unicode/norm"
)

// Labels is the content of a table.
type Labels struct {
	Kinds    map[int]string // by the image's position
	Warnings []string       // each begins with its line
}

// Parse reads a table. Its names are absolute, or relative to the working folder, to the table's
// folder or to the indexed folder. Images that are not indexed are only warned of, so that a table
// stays usable when images are deleted.
func Parse(text []byte, folder string, images Images) (*Labels, error) {
	names := newNames(images, folder)
	rows, err := readRows(text, names.has)
	if err != nil {
		return nil, err
	}
	names.preferFolderOf(rows)
	l := &Labels{Kinds: map[int]string{}}
	lines, spellings, begun := map[int]int{}, map[string]string{}, false
	for _, r := range rows {
		n, indexed := names.find(r.image)
		kind := norm.NFC.String(strings.Join(strings.FieldsFunc(r.kind, isBlank), " "))
		begun = begun || indexed || filepath.Ext(r.image) != ""
		switch {
		case !begun, !indexed && strings.HasPrefix(r.image, "#"): // a title or a comment
		case !indexed && r.single:
			l.warn(r, "%q is not an image and a kind with a tab between them", r.image)
		case !indexed:
			l.warn(r, "%q is not in the index", r.image)
		case kind == "": // yet to be labelled
		case strings.LastIndex(kind, `"`) == 0:
			return nil, fmt.Errorf("line %d: the quote before the kind is not closed; write the kind in one line", r.line)
		case lines[n] > 0 && l.Kinds[n] != kind:
			return nil, fmt.Errorf("line %d: %q is %q here, but %q in line %d; keep one kind", r.line, r.image, kind, l.Kinds[n], lines[n])
		default:
			l.Kinds[n], lines[n] = kind, r.line
			lower := strings.ToLower(kind)
			if other, ok := spellings[lower]; ok && other != kind {
				l.warn(r, "%q and %q count as two kinds", kind, other)
			}
			spellings[lower] = kind
		}
	}
	switch {
	case len(l.Kinds) > 0:
		return l, nil
	case len(l.Warnings) > 0:
		return nil, fmt.Errorf("no indexed image has a label: %s", l.Warnings[0])
	}
	return nil, errors.New("no indexed image has a label; write an image, a tab and its kind in each line")
}

// isBlank includes what copied text brings along unseen, which would make another kind.
func isBlank(c rune) bool {
	return unicode.IsSpace(c) || unicode.IsControl(c) || c == '\u200b' || c == '\ufeff'
}

func (l *Labels) warn(r row, format string, args ...any) {
	l.Warnings = append(l.Warnings, fmt.Sprintf("line %d: ", r.line)+fmt.Sprintf(format, args...))
}
