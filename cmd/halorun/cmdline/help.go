package cmdline

import (
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"halorun/internal/readable"
)

// printHelp is the library's function for printing help.
var printHelp = cli.HelpPrinter

// Help returns a replacement for cli.HelpPrinter. It prints the help of a command in lines of at most
// readable.Columns, and leaves all other help to the library. usual names by command the flags that come first.
func Help(usual map[string][]string) func(w io.Writer, template string, data any) {
	return func(w io.Writer, template string, data any) {
		if c, ok := data.(*cli.Command); ok {
			commandHelp(w, c, usual[c.Name])
		} else {
			printHelp(w, template, data)
		}
	}
}

func commandHelp(w io.Writer, c *cli.Command, usual []string) {
	var b strings.Builder
	paragraph := func(indent, text string) {
		for _, line := range readable.Wrap(text, readable.Columns-len(indent)) {
			b.WriteString(indent + line + "\n")
		}
	}
	name := c.HelpName
	if name == "" {
		name = c.Name
	}
	fmt.Fprintf(&b, "%s: %s\n\n", name, c.Usage)
	if Runs(c) {
		usage := name
		if len(Flags(c)) > 0 {
			usage += " [flags]"
		}
		fmt.Fprintf(&b, "usage: %s\n", strings.TrimSpace(usage+" "+c.ArgsUsage))
	}
	for text := range strings.SplitSeq(c.Description, "\n\n") {
		if text != "" {
			b.WriteByte('\n')
			paragraph("", text)
		}
	}
	heading := "\ncommands:\n"
	for _, s := range c.Subcommands {
		if !s.Hidden && s.Name != "help" {
			b.WriteString(heading)
			heading = ""
			fmt.Fprintf(&b, "  %s %s\n", name, s.Name)
			paragraph("      ", s.Usage)
		}
	}
	list := func(heading string, flags []Flag) {
		for _, f := range flags {
			names, value, usage := f.line()
			b.WriteString(heading + "  " + strings.TrimSpace(names+" "+value) + "\n")
			paragraph("      ", usage)
			heading = ""
		}
	}
	flags, first, heading := Flags(c), []Flag(nil), "\nflags:\n"
	for _, name := range usual {
		i := slices.IndexFunc(flags, func(f Flag) bool { return f.Name == name })
		first, heading = append(first, flags[i]), "\nother flags:\n"
		flags = slices.Delete(flags, i, i+1)
	}
	list("\nusual flags:\n", first)
	list(heading, flags)
	_, _ = io.WriteString(w, b.String())
}
