package main

import (
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"halorun/cmd/halorun/cmdline"
	"halorun/internal/option"
	"halorun/internal/readable"
	"halorun/kernels"
)

func opsCommand() *cli.Command {
	return &cli.Command{
		Name:      "ops",
		Usage:     "list all operations, or explain some",
		ArgsUsage: "[NAME...]",
		Description: "Without a NAME, lists all operations. With a NAME, shows the operation's parameters, an example and its rules. " +
			"For other words, the error names the first answer of 'halorun help'.",
		Flags:  cmdline.Declare([]option.Flag{jsonFlag()}),
		Action: runOps,
	}
}

func runOps(c *cli.Context) error {
	var wanted []kernels.Definition
	var texts []string
	for _, name := range c.Args().Slice() {
		d, err := operation(name)
		if err != nil {
			return searchOps(c, name, err)
		}
		wanted, texts = append(wanted, d), append(texts, explainOperation(c.App, d.Name))
	}
	if wanted == nil {
		wanted, texts = kernels.AllDefinitions(), []string{listOps()}
	}
	if c.Bool("json") {
		return printJSON(c.App.Writer, wanted)
	}
	_, err := io.WriteString(c.App.Writer, strings.Join(texts, "\n"))
	return err
}

// searchOps returns the error for arguments of which name is not an operation. It has the first answer of a search for
// them, or else it is err.
func searchOps(c *cli.Context, name string, err error) error {
	query := strings.Join(c.Args().Slice(), " ")
	calls, sure := kernels.Suggest(name, "")
	misspelled := query == name && calls != nil && !sure && !strings.Contains(name, " ")
	first, _, _ := strings.Cut(search(c.App, query), "\n\n")
	if first == "" || misspelled || strings.Contains(name, ":") {
		return err
	}
	return usage("%q is not an operation; 'halorun help %s' has all answers, and the first is: %s",
		kernels.Brief(query), strings.Join(wordsOf(query), " "), strings.Join(strings.Fields(first), " "))
}

// operation returns the operation with the given name or alias.
func operation(name string) (d kernels.Definition, err error) {
	name = strings.ToLower(name)
	for _, d := range kernels.AllDefinitions() {
		if d.Name == name || slices.Contains(d.Aliases, name) {
			return d, nil
		}
	}
	if _, err = kernels.Parse([]string{name}); err == nil {
		err = fmt.Errorf("%q has parameters; use only the name of an operation", name)
	}
	return d, usageError{err}
}

// listOps returns a line for each operation, in groups.
func listOps() string {
	var groups []string
	lines := make(map[string]string)
	width := 0
	for _, d := range kernels.AllDefinitions() {
		width = max(width, len(d.Name))
	}
	for _, d := range kernels.AllDefinitions() {
		if lines[d.Group] == "" {
			groups = append(groups, d.Group)
		}
		lines[d.Group] += fmt.Sprintf("  %-*s  %s\n", width, d.Name, d.Summary)
	}
	var s cmdline.Screen
	for _, group := range groups {
		s.Linef("%s:\n%s", group, lines[group])
	}
	s.Wrapped("", "'halorun ops NAME' explains an operation. Bands, planes, projections and bit depth are chosen by flags "+
		"of 'halorun convert'. 'halorun help WORD' searches both, and everyday tasks.")
	return s.String()
}

// explainOperation returns all about an operation, or "" if there is none of this name.
func explainOperation(_ *cli.App, name string) string {
	d, err := operation(name)
	if err != nil {
		return ""
	}
	var s cmdline.Screen
	s.Wrapped("", d.Name+": "+d.Doc)
	if len(d.Aliases) > 0 {
		s.Linef("also called %s", strings.Join(d.Aliases, ", "))
	}
	if d.Short != "" {
		s.Linef("short form: %s:%s", d.Name, d.Short)
	}
	if d.NeedsColours() {
		s.Linef("takes grey or RGB: one band or three")
	}
	if len(d.Params) > 0 {
		s.Linef("")
		t := readable.Table{Header: []string{"PARAMETER", "DEFAULT", "MEANING"}}
		for _, p := range d.Params {
			t.Add(p.Name, p.DefaultText(), p.Describe())
		}
		_ = t.Write(&s) // a Screen cannot fail
	}
	s.Linef("\nborder: %s\nexample:\n  %s", d.Border, exampleOf(d))
	writeRules(&s, "operation", d.Name)
	return s.String()
}

// exampleOf returns a command that applies an operation.
func exampleOf(d kernels.Definition) string {
	files := "a.png b.png"
	if d.KeepsDepth { // PNG cannot hold every type
		files = "a.tif b.tif"
	}
	return "halorun convert " + files + " " + readable.Shell(d.Usage())
}
