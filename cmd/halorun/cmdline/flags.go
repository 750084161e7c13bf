package cmdline

import (
	"errors"
	"fmt"
	"iter"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"halorun/internal/notice"
	"halorun/internal/option"
	"halorun/internal/readable"
	"halorun/internal/spelling"
)

// Kind is the type of a flag's value.
type Kind int

const (
	Text   Kind = iota
	Switch      // true or false; needs no value
	Whole       // a whole number
	Real        // a number
	Time        // such as 90s
	Lines       // several texts: the flag can be repeated
)

// Flag is a flag of a command.
type Flag struct {
	Name    string
	Aliases []string
	Kind    Kind
	Value   string   // the placeholder in Usage; "" for a Switch
	Words   []string // the allowed words, if known
	Open    bool     // values other than Words are allowed
	Usage   string   // without backquotes
	Default string   // as help texts show it, or ""
	Hidden  bool     // for tests and for the program itself
	Limits  *Limits  // nil if all values of the kind are allowed, or the command checks them
}

// Flags returns the visible flags of a command in their order.
func Flags(c *cli.Command) (all []Flag) {
	for _, f := range c.Flags {
		if d := describe(f); !d.Hidden && d.Name != "help" {
			all = append(all, d)
		}
	}
	return all
}

// Find returns the flag with the given name or alias; it may be hidden.
func Find(c *cli.Command, name string) (Flag, bool) {
	for _, f := range c.Flags {
		if slices.Contains(f.Names(), name) {
			return describe(f), true
		}
	}
	return Flag{}, false
}

// Names returns the names of the visible flags of a command.
func Names(c *cli.Command) (names []string) {
	for _, f := range Flags(c) {
		names = append(names, f.Name)
	}
	return names
}

// Runs reports whether a command does something itself. Some commands only have subcommands.
func Runs(c *cli.Command) bool { return len(c.Subcommands) == 0 || len(Flags(c)) > 0 }

// Commands iterates over all visible commands with their full names, such as "hosts check". It
// includes commands that only have subcommands.
func Commands(app *cli.App) iter.Seq2[string, *cli.Command] {
	return func(yield func(string, *cli.Command) bool) { walk("", app.Commands, yield) }
}

func walk(above string, commands []*cli.Command, yield func(string, *cli.Command) bool) bool {
	for _, c := range commands {
		if c.Hidden || c.Name == "help" {
			continue
		}
		name := strings.TrimSpace(above + " " + c.Name)
		if !yield(name, c) || !walk(name, c.Subcommands, yield) {
			return false
		}
	}
	return true
}

// Check returns an error that says what is allowed if text is not a valid value.
func (f Flag) Check(text string) error {
	var err error
	switch f.Kind {
	case Switch:
		_, err = strconv.ParseBool(text)
		if slices.Contains(f.Words, text) {
			err = nil
		}
		if err != nil {
			return f.notAllowed(text)
		}
		return nil
	case Whole:
		_, err = strconv.ParseInt(option.Decimal(text), 0, 64)
	case Real:
		_, err = strconv.ParseFloat(text, 64)
	case Time:
		_, err = time.ParseDuration(text)
	}
	if err == nil && len(f.Words) > 0 && !f.Open && !slices.Contains(f.Words, text) {
		err = strconv.ErrSyntax
	}
	if err == nil && f.Limits != nil && !f.Limits.allow(f.Kind, text) {
		err = strconv.ErrRange
	}
	if err != nil {
		return f.notAllowed(text)
	}
	return nil
}

func (f Flag) notAllowed(text string) error {
	return fmt.Errorf("%.200q is not allowed; use %s", text, f.Allowed())
}

// Allowed describes the values that a flag takes.
func (f Flag) Allowed() string {
	switch {
	case f.Kind == Switch && len(f.Words) > 0:
		return Flag{Words: append([]string{"true", "false"}, f.Words...)}.Allowed()
	case f.Kind == Switch:
		return "true or false"
	case f.Kind == Whole && f.Limits != nil:
		return "a whole number " + strings.Replace(f.Limits.between(f.Kind), "at least", "of at least", 1)
	case f.Kind == Whole:
		return "a whole number"
	case f.Kind == Real:
		return "a number"
	case f.Kind == Time && f.Limits != nil:
		return "a time of " + f.Limits.between(f.Kind) + ", such as 90s or 10m"
	case f.Kind == Time:
		return "a time such as 90s or 10m"
	case f.Table():
		return "NAME=FILE, a list of these, or a table of names and files"
	case f.Kind == Lines:
		return "text or a list of texts"
	case len(f.Words) > 0 && !f.Open:
		return readable.List(f.Words, "or")
	case f.List():
		return "text or a list"
	case f.Limits != nil:
		return f.Limits.What
	}
	return "text"
}

// List reports whether the value is a comma-separated list.
func (f Flag) List() bool { return f.Kind == Text && f.Value == "LIST" }

// Table reports whether each value pairs a name with a file.
func (f Flag) Table() bool { return f.Kind == Lines && f.Value == "NAME=FILE" }

// Nearest returns the few names in among that a user may have meant by an unknown name: one with the same meaning, or
// those with a similar spelling.
func Nearest(name string, among []string) []string {
	if same := spelling.Ours("flag", name, ""); slices.Contains(among, same) {
		return []string{same}
	}
	return spelling.Nearest(name, among)
}

// Typed returns the flag as it is typed: with value if the flag is known to take that, and else with its placeholder.
func (f Flag) Typed(value string) string {
	_, err := strconv.Atoi(value)
	known := slices.Contains(f.Words, value) || err == nil && f.Check(value) == nil
	switch {
	case known && f.Kind != Switch:
	case f.Value == strings.ToUpper(f.Value):
		value = f.Value
	default: // the placeholder is just one of the values
		value = ""
	}
	return strings.TrimSpace(Dashed(f.Name) + " " + value)
}

// Dashed returns the name of a flag with its dashes.
func Dashed(name string) string {
	if len(name) == 1 {
		return "-" + name
	}
	return "--" + name
}

// conflicts lists groups of flags that contradict each other. A typed flag overrides the others of
// its group if these come from a variable or a job file.
var conflicts = [][]string{{"host", "hostfile"}, {"quiet", "verbose"}, {"json", "html"}}

// conflicting returns the flags that the given flag overrides.
func conflicting(name string) []string {
	for _, group := range conflicts {
		if slices.Contains(group, name) {
			return slices.DeleteFunc(slices.Clone(group), func(n string) bool { return n == name })
		}
	}
	return nil
}

// Origins maps flags that were not typed to the place of their value, such as HALORUN_NP or
// job.yaml:4.
type Origins map[string]string

// Set sets a flag to values from origin. It does nothing if typed reports that the flag, or one
// that contradicts it, already has a value.
func (o Origins) Set(c *cli.Context, f Flag, typed func(name string) bool, origin string, values []string) error {
	if typed(f.Name) || slices.ContainsFunc(conflicting(f.Name), typed) {
		return nil
	}
	for _, v := range values {
		err := f.Check(v)
		if err == nil && c.Set(f.Name, v) != nil {
			err = f.notAllowed(v) // too large for the type
		}
		if err != nil {
			return originError{err, origin}
		}
	}
	o[f.Name] = origin
	return nil
}

// Typed returns a function that reports whether a flag of the command has a value so far.
func Typed(c *cli.Context) func(name string) bool {
	names := c.LocalFlagNames() // includes aliases; calling IsSet for each flag would take a millisecond
	return func(name string) bool { return slices.Contains(names, name) }
}

// originError is an error with the origin of the wrong value.
type originError struct {
	error
	origin string
}

func (e originError) Error() string { return e.origin + ": " + e.error.Error() }

func (e originError) Unwrap() error { return e.error }

// Explain adds the origin of a flag's value to an error about the flag. That is the error's subject,
// or else an option that its own words name, such as the other one of two that contradict each other.
func (o Origins) Explain(err error) error {
	if err == nil || errors.As(err, new(originError)) {
		return err
	}
	flags := notice.TextOf(err).Options()
	if b := notice.BlameOf(err); b.Kind != notice.BadInput { // whose subject is a file
		flags = slices.Insert(flags, 0, b.Subject)
	}
	for _, flag := range flags {
		if o[flag] != "" {
			return originError{err, o[flag]}
		}
	}
	return err
}
