package cmdline

import (
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"halorun/cmd/halorun/rulebook"
)

// Row is an entry of a list: a term and its meaning.
type Row struct{ What, Meaning string }

// Page is the reference of a program, as a man page or Markdown. Its commands and flags come from
// App.
type Page struct {
	App         *cli.App
	Guide       Guide
	Date        string // 2006-01-02
	Description string
	Operations  []Row
	Formats     []Row
	Rules       []rulebook.Subject
	Resume      []string // variables that halorun resume reads
	Environment []Row    // variables that do not belong to flags
	Exit        []Row
	Files       []Row
	Examples    []Row
	SeeAlso     string
}

// pageWriter writes the parts of a page in a markup language.
type pageWriter interface {
	title(p *Page)
	section(name string)
	synopses(lines []string)
	command(synopsis string)
	heading(text string)
	paragraphs(texts ...string)
	rows(rows []Row)
	flag(names, value, usage string)
	example(e Row)
	rules(s rulebook.Subject)
	String() string
}

// Roff writes the page with the macros of man(7).
func (p *Page) Roff(w io.Writer) error { return p.write(w, &roff{}) }

// Markdown writes the page as Markdown.
func (p *Page) Markdown(w io.Writer) error { return p.write(w, &markdown{}) }

func (p *Page) write(w io.Writer, r pageWriter) error {
	name := p.App.Name
	r.title(p)
	r.section("SYNOPSIS")
	var synopses []string
	for path, c := range Commands(p.App) {
		if Runs(c) {
			synopses = append(synopses, synopsis(name, path, c))
		}
	}
	r.synopses(synopses)
	r.section("DESCRIPTION")
	r.paragraphs(p.Description, "Flags may stand before or after other arguments; -- ends them. The value of a flag is given as --flag value or --flag=value.")
	r.section("COMMANDS")
	described := make(map[string]string)
	for path, c := range Commands(p.App) {
		if !Runs(c) {
			continue
		}
		r.command(synopsis(name, path, c))
		r.paragraphs(strings.ToUpper(c.Usage[:1]) + c.Usage[1:] + ".")
		var examples []string
		for _, e := range p.Guide.Intros[path].Examples {
			examples = append(examples, e.What+"  # "+e.Meaning)
		}
		if examples != nil {
			r.example(Row{strings.Join(examples, "\n"), "For example"})
		}
		if c.Description != "" {
			r.paragraphs(strings.Split(c.Description, "\n\n")...)
		}
		writeFlags(r, name+" "+path, p.Guide.Sections(c), described)
	}
	r.section("OPERATIONS")
	r.rows(p.Operations)
	r.section("FORMATS")
	r.rows(p.Formats)
	r.section("RULES")
	for _, s := range p.Rules {
		r.rules(s)
	}
	r.section("ENVIRONMENT")
	r.paragraphs(fmt.Sprintf("A flag that is not given takes its value from its environment variable, unless that is empty: --tile-rows from %s, and so on. "+
		"For a flag without a value, the variable is true or false. For a flag that can be repeated, each line of the variable is a value. "+
		"A flag overrides its variable, and the variable overrides a job file. %s resume reads only %s, so that a resumed job keeps its settings.",
		Variable("tile-rows"), name, strings.Join(p.Resume, ", ")))
	r.rows(p.Environment)
	r.section("EXIT STATUS")
	r.rows(p.Exit)
	r.section("FILES")
	r.rows(p.Files)
	r.section("EXAMPLES")
	for _, e := range p.Examples {
		r.example(e)
	}
	r.section("SEE ALSO")
	r.paragraphs(p.SeeAlso)
	_, err := io.WriteString(w, r.String())
	return err
}

// line returns the names of a flag, its placeholder, and its usage with the default.
func (f Flag) line() (typed, value, usage string) {
	var names []string
	for _, n := range append([]string{f.Name}, f.Aliases...) {
		names = append(names, Dashed(n))
	}
	usage = f.Usage
	if f.Default != "" {
		usage += " (default: " + f.Default + ")"
	}
	return strings.Join(names, ", "), f.Value, usage
}

// synopsis returns the usage line of a command.
func synopsis(name, path string, c *cli.Command) string {
	s := name + " " + path
	if len(Flags(c)) > 0 {
		s += " [flags]"
	}
	return strings.TrimSpace(s + " " + c.ArgsUsage)
}

// writeFlags describes the flags of a command. It only names those that an earlier command has with
// the same usage and default. described maps the text of each flag to the command that described it.
func writeFlags(r pageWriter, command string, sections []Section, described map[string]string) {
	shared := make(map[string][]string)
	for _, section := range sections {
		for _, f := range section.Flags {
			names, value, usage := f.line()
			if other := described[names+usage]; other != "" {
				shared[other] = append(shared[other], Dashed(f.Name))
				continue
			}
			described[names+usage] = command
			if section.Heading != "" {
				r.heading("Flags " + section.Heading)
				section.Heading = ""
			}
			r.flag(names, value, usage)
		}
	}
	for _, other := range slices.Sorted(maps.Keys(shared)) {
		r.paragraphs(fmt.Sprintf("These flags are described under %s: %s.", other, strings.Join(shared[other], ", ")))
	}
}
