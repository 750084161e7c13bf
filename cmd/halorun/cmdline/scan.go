package cmdline

import (
	"slices"
	"strings"

	"github.com/urfave/cli/v2"
)

// Line is a command line as it was typed. It may be unfinished, or have mistakes.
type Line struct {
	Command *cli.Command // nil if the line names none
	Path    []string     // the names of the command and of those above it
	Flags   []TypedFlag
	Args    []string // the other words
	Ended   bool     // the line has the word --, after which no word is a flag
}

// TypedFlag is a flag in a Line.
type TypedFlag struct {
	Flag            // zero if the command has no such flag
	Typed    string // the name as it was typed, with its dashes
	Value    string
	HasValue bool
	At       int // its index among the words
}

// Scan divides the words after the program's name. Flags may stand anywhere after the command.
func Scan(app *cli.App, words []string) (l Line) {
	for commands := app.Commands; len(l.Path) < len(words); commands = l.Command.Subcommands {
		name := words[len(l.Path)]
		i := slices.IndexFunc(commands, func(c *cli.Command) bool { return c.HasName(name) })
		if i < 0 {
			break
		}
		l.Command, l.Path = commands[i], append(l.Path, name)
	}
	if l.Command == nil {
		return Line{Args: words}
	}

	for at := len(l.Path); at < len(words); at++ {
		switch word := words[at]; {
		case l.Ended, len(word) < 2, word[0] != '-':
			l.Args = append(l.Args, word)
		case word == "--":
			l.Ended = true
		default:
			f := scanFlag(l.Command, word)
			f.At = at
			if f.LacksValue() && at+1 < len(words) {
				at++
				f.Value, f.HasValue = words[at], true
			}
			l.Flags = append(l.Flags, f)
		}
	}
	return l
}

func scanFlag(c *cli.Command, word string) (f TypedFlag) {
	f.Typed, f.Value, f.HasValue = strings.Cut(word, "=")
	if n, ok := strings.CutPrefix(word, "-n"); ok && n != "" && strings.Trim(n, "0123456789") == "" {
		f.Typed, f.Value, f.HasValue = "-n", n, true // -n4, as for mpirun
	}
	f.Flag, _ = Find(c, f.Bare())
	return f
}

// Bare returns the typed name without its one or two dashes.
func (f TypedFlag) Bare() string { return strings.TrimPrefix(f.Typed[1:], "-") }

// LacksValue reports whether the flag needs a value, and the line ends before it.
func (f TypedFlag) LacksValue() bool { return f.Name != "" && f.Kind != Switch && !f.HasValue }

// Lookup returns the last value of a flag, which is "true" for a switch without one.
func (l *Line) Lookup(name string) (value string, typed bool) {
	for _, f := range slices.Backward(l.Flags) {
		switch {
		case f.Name != name:
		case f.Kind == Switch && !f.HasValue:
			return "true", true
		default:
			return f.Value, true
		}
	}
	return "", false
}

// Flag returns the value of a flag that was typed, or "".
func (l *Line) Flag(name string) string {
	value, _ := l.Lookup(name)
	return value
}

// FlagsFirst returns the words for urfave/cli, which stops looking for flags at the first other word.
func (l *Line) FlagsFirst() []string {
	words := slices.Clone(l.Path)
	for _, f := range l.Flags {
		switch {
		case !f.HasValue && (f.Typed == "--help" || f.Typed == "-h"):
			return append(slices.Clone(l.Path), f.Typed)
		case f.LacksValue():
			return append(words, f.Typed) // the parser would take another word for it
		case f.HasValue:
			words = append(words, f.Typed+"="+f.Value)
		default:
			words = append(words, f.Typed)
		}
	}
	return slices.Concat(words, []string{"--"}, l.Args)
}
