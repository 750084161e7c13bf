package main

import (
	"io"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"halorun/cmd/halorun/cmdline"
	"halorun/cmd/halorun/rulebook"
	"halorun/internal/raster"
	"halorun/internal/spelling"
	"halorun/kernels"
)

// help does 'halorun help WORD...'. It explains all that has this name, or else searches for the words.
func help(c *cli.Context, words []string) error {
	name := strings.ToLower(strings.Join(words, " "))
	if slices.Contains([]string{"", "help", "--help", "-h"}, name) {
		var s cmdline.Screen
		newGuide().Program(&s, c.App, c.App.Commands)
		s.Paragraphs(c.App.Description)
		_, err := io.WriteString(c.App.Writer, s.String())
		return err
	}
	var texts []string
	for _, kind := range subjectKinds {
		text := kind.explain(c.App, name)
		if text != "" {
			texts = append(texts, text)
		}
	}
	if texts == nil {
		near, found := spelling.Nearest(strings.TrimLeft(name, "-"), subjectNames(c.App)), search(c.App, name)
		if found == "" {
			return usage("found no help on %.100q; %s'halorun --help' lists the commands, and 'halorun ops' the operations", name, spelling.Hint(near))
		}
		texts = append(texts, found)
		if near != nil && len(words) == 1 {
			texts = append(texts, "Similar names: "+strings.Join(near, ", ")+"\n")
		}
	} else {
		texts = append(texts, inManual(name)...)
	}
	_, err := io.WriteString(c.App.Writer, strings.Join(texts, "\n"))
	return err
}

// subjectKinds lists the kinds of things that have rules. explain returns the usage and the rules
// of a name, or "" if it is unknown.
var subjectKinds = []struct {
	name    string
	explain func(app *cli.App, name string) string
}{{"command", explainCommand}, {"operation", explainOperation}, {"flag", explainFlag}, {"format", explainFormat}}

// subjectNames returns the names of commands and operations, and those of the flags of halorun convert.
func subjectNames(app *cli.App) []string {
	names := cmdline.Names(app.Command("convert"))
	for path := range cmdline.Commands(app) {
		names = append(names, path)
	}
	for _, d := range kernels.AllDefinitions() {
		names = append(names, d.Name)
	}
	slices.Sort(names)
	return slices.Compact(names)
}

func explainCommand(app *cli.App, name string) string {
	var s cmdline.Screen
	for path, c := range cmdline.Commands(app) {
		if spelling.Plain(path) == spelling.Plain(name) {
			newGuide().Command(&s, app.Name, path, c)
			writeRules(&s, "command", spelling.Plain(path))
		}
	}
	return s.String()
}

// explainFlag gives each meaning of a flag, with the commands in which it has that meaning.
func explainFlag(app *cli.App, name string) string {
	var flags []cmdline.Flag
	commands := make(map[string][]string) // by usage
	for path, c := range cmdline.Commands(app) {
		f, ok := cmdline.Find(c, strings.TrimLeft(name, "-"))
		if !ok || f.Hidden {
			continue
		}
		if commands[f.Usage+f.Default] == nil {
			flags = append(flags, f)
		}
		commands[f.Usage+f.Default] = append(commands[f.Usage+f.Default], path)
	}
	var s cmdline.Screen
	for _, f := range flags {
		s.Wrapped("", "flag of "+strings.Join(commands[f.Usage+f.Default], ", ")+":")
		s.Flag(f)
	}
	if flags != nil {
		writeRules(&s, "flag", flags[0].Name)
	}
	return s.String()
}

func explainFormat(_ *cli.App, name string) string {
	var s cmdline.Screen
	for _, f := range raster.Formats() {
		names := slices.Concat(f.AllExtensions(), []string{f.Name, spelling.Plain(f.Title)})
		if len(f.Extensions) > 0 {
			names = append(names, f.Keyword())
		}
		if slices.Contains(names, spelling.Plain(strings.TrimPrefix(name, "."))) {
			row := formatRow(f)
			s.Wrapped("", "format "+row.What+": "+row.Meaning)
			writeRules(&s, "format", names...)
		}
	}
	return s.String()
}

// writeRules writes the rules of the command, flag, operation or format that has one of the names,
// if there are any.
func writeRules(s *cmdline.Screen, kind string, names ...string) {
	for _, subject := range rulebook.All() {
		if subject.Kind == kind && slices.Contains(names, subject.Name) {
			s.Linef("\nrules:")
			s.Rules(subject.Paragraphs())
		}
	}
}
