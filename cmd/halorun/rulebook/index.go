package rulebook

import (
	_ "embed"
	"strings"
)

// index has a line for each Entry, with tabs between its fields. 'make generate' writes it.
//
//go:embed index.tsv
var index string

// Entry is a term of the glossary, or a heading of the manual.
type Entry struct {
	Words string // the term or the heading
	Text  string // what a search shows
	Page  string // the path in a clone
}

// Index returns the terms, and then the headings.
func Index() (all []Entry) {
	for line := range strings.Lines(index) {
		fields := strings.Split(strings.TrimSpace(line), "\t")
		all = append(all, Entry{fields[0], fields[1], fields[2]})
	}
	return all
}
