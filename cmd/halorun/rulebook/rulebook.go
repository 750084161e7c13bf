// Package rulebook has the exact rules of commands, flags, operations and formats: the cases that are too rare for a
// usage line or for the manual. The reference, the man page and 'halorun help NAME' print them.
//
// The rules of each are in the file KIND/NAME.txt, such as flag/report.txt. It has paragraphs and
// lists, in which each item begins with "- ". Backquotes mark code. There is no other markup, so
// that a terminal can show the text.
package rulebook

import (
	"embed"
	"io/fs"
	"path"
	"strings"
)

//go:embed */*.txt
var files embed.FS

// Subject is a command, a flag, an operation or a format, with its rules.
type Subject struct {
	Kind string // command, flag, format or operation
	Name string // as users type it; a hyphen joins a command and its subcommand
	Text string
}

// All returns everything that has rules, sorted by kind and name.
func All() (all []Subject) {
	names, _ := fs.Glob(files, "*/*.txt") // the pattern is valid
	for _, name := range names {
		text, _ := files.ReadFile(name) // it was just listed
		kind, file := path.Split(name)
		all = append(all, Subject{path.Clean(kind), strings.TrimSuffix(file, ".txt"), string(text)})
	}
	return all
}

// Title returns the heading of the rules, such as "Flag report".
func (s Subject) Title() string { return strings.ToUpper(s.Kind[:1]) + s.Kind[1:] + " " + s.Name }

// Paragraphs returns each paragraph and each item of a list as one line.
func (s Subject) Paragraphs() (all []string) {
	for text := range strings.SplitSeq(strings.ReplaceAll(s.Text, "\n- ", "\n\n- "), "\n\n") {
		if words := strings.Fields(text); len(words) > 0 {
			all = append(all, strings.Join(words, " "))
		}
	}
	return all
}
