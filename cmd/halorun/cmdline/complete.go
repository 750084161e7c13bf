package cmdline

import (
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"
)

// Candidate is a possible completion of the word at the cursor. After a word that ends in =, the
// shell adds no space.
type Candidate struct{ Word, Doc string }

// Completer finds completions for the word at the cursor of a command line.
type Completer struct {
	App *cli.App
	// Values returns the candidates for a placeholder such as OP or JOB.
	Values map[string]func(line *Line, typed string) []Candidate
}

// Directives are printed instead of candidates. They tell the shell to complete the names of files
// or folders itself.
const (
	filesDirective   = ":files"
	foldersDirective = ":folders"
)

// Complete prints the candidates for the last word, one per line, each followed by a tab and its
// description. It prints a directive if the shell must complete a file name; after a tab follows
// the part of the word before that name. words lacks the program's name, and its last word may be
// empty.
func (c *Completer) Complete(w io.Writer, words []string) error {
	if len(words) == 0 {
		words = []string{""}
	}
	candidates, directive := c.complete(words[:len(words)-1], words[len(words)-1])
	if directive != "" {
		_, err := fmt.Fprintln(w, directive)
		return err
	}
	for _, one := range candidates {
		doc := strings.Join(strings.Fields(one.Doc), " ")
		if _, err := fmt.Fprintf(w, "%s\t%s\n", one.Word, doc); err != nil {
			return err
		}
	}
	return nil
}

func (c *Completer) complete(before []string, typed string) ([]Candidate, string) {
	if len(before) > 0 && before[0] == "help" {
		before = before[1:]
	}
	line := new(Scan(c.App, before))
	command, ended := line.Command, line.Ended
	before = before[len(line.Path):]
	if command == nil || !Runs(command) {
		return c.commands(command, before, typed), ""
	}

	flags := Flags(command)
	switch last := len(line.Flags) - 1; {
	case last >= 0 && line.Flags[last].LacksValue():
		return c.value(line, line.Flags[last].Flag, "", typed)
	case !ended && strings.HasPrefix(typed, "--") && strings.Contains(typed, "="):
		name, value, _ := strings.Cut(typed[2:], "=")
		if f := findFlag(flags, name); f != nil {
			return c.value(line, *f, "--"+name+"=", value)
		}
		return nil, ""
	case !ended && strings.HasPrefix(typed, "-") && typed != "-":
		return flagNames(flags, line, typed), ""
	}
	candidates, directive := c.argument(line, command, len(line.Args), typed)
	if len(before) == 0 && len(command.Subcommands) > 0 {
		candidates = append(c.commands(command, before, typed), candidates...)
	}
	if typed == "-" && !ended {
		return append(candidates, flagNames(flags, line, typed)...), ""
	}
	return candidates, directive
}

// commands offers names of commands.
func (c *Completer) commands(above *cli.Command, before []string, typed string) (all []Candidate) {
	if len(before) > 0 {
		return nil // after an unknown command
	}
	commands := c.App.Commands
	if above != nil {
		commands = above.Subcommands
	}
	for _, one := range commands {
		if !one.Hidden && one.Name != "help" && strings.HasPrefix(one.Name, typed) {
			all = append(all, Candidate{one.Name, one.Usage})
		}
	}
	if strings.HasPrefix("--help", typed) && typed != "" {
		all = append(all, Candidate{"--help", "show help"})
	}
	if above == nil && strings.HasPrefix("--version", typed) && typed != "" {
		all = append(all, Candidate{"--version", "print the version"})
	}
	return all
}

func findFlag(flags []Flag, name string) *Flag {
	for i, f := range flags {
		if f.Name == name || slices.Contains(f.Aliases, name) {
			return &flags[i]
		}
	}
	return nil
}

// flagNames offers the flags that were not given yet. Flags that can be repeated are always
// offered.
func flagNames(flags []Flag, line *Line, typed string) (all []Candidate) {
	for _, f := range append(slices.Clone(flags), Flag{Name: "help", Usage: "show help", Kind: Switch}) {
		name := "--" + f.Name
		if len(f.Name) == 1 {
			name = "-" + f.Name
		}
		_, given := line.Lookup(f.Name)
		if strings.HasPrefix(name, typed) && (!given || f.Kind == Lines) {
			all = append(all, Candidate{name, f.Usage})
		}
	}
	return all
}

// value offers values of a flag. before is the part of the word before the value.
func (c *Completer) value(line *Line, f Flag, before, typed string) ([]Candidate, string) {
	words := f.Words
	if f.Kind == Switch {
		words = append([]string{"true", "false"}, f.Words...)
	}
	if len(words) > 0 {
		return withPrefix(words, before, typed), ""
	}
	return c.placeholder(line, f.Value, before, typed)
}

func withPrefix(words []string, before, typed string) (all []Candidate) {
	for _, w := range words {
		if strings.HasPrefix(w, typed) {
			all = append(all, Candidate{before + w, ""})
		}
	}
	return all
}

// argument offers values for an argument according to the command's ArgsUsage, such as INPUT OUTPUT
// [OP...] or bash|zsh|fish.
func (c *Completer) argument(line *Line, command *cli.Command, position int, typed string) ([]Candidate, string) {
	arguments := strings.Fields(command.ArgsUsage)
	if len(arguments) == 0 {
		return nil, ""
	}
	if position >= len(arguments) {
		if !strings.Contains(arguments[len(arguments)-1], "...") {
			return nil, ""
		}
		position = len(arguments) - 1
	}
	name := strings.Trim(arguments[position], "[].")
	if strings.Contains(name, "|") {
		return withPrefix(strings.Split(name, "|"), "", typed), ""
	}
	return c.placeholder(line, name, "", typed)
}

// placeholder offers values for a placeholder.
func (c *Completer) placeholder(line *Line, name, before, typed string) ([]Candidate, string) {
	if values := c.Values[name]; values != nil {
		if i := strings.LastIndex(typed, "=@"); i >= 0 {
			return nil, filesDirective + "\t" + before + typed[:i+2]
		}
		all := values(line, typed)
		for i := range all {
			all[i].Word = before + all[i].Word
		}
		return all, ""
	}
	switch name {
	case "INPUT":
		if strings.HasPrefix(typed, "@") {
			return nil, filesDirective + "\t" + before + "@"
		}
		return nil, filesDirective + "\t" + before
	case "OUTPUT", "FILE", "PROGRAM", "OLD", "NEW", "INDEX", "QUERY", "LABELS":
		return nil, filesDirective + "\t" + before
	case "DIR":
		return nil, foldersDirective + "\t" + before
	}
	return nil, ""
}
