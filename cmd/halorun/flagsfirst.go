package main

import (
	"os"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"halorun/cmd/halorun/cmdline"
	"halorun/internal/spelling"
	"halorun/kernels"
)

// flagsFirst returns the arguments of the program in the order that app needs.
func flagsFirst(app *cli.App, args []string) []string {
	line := cmdline.Scan(app, args[1:])
	if !takesFlags(line.Command) || len(line.Path) == len(args[1:]) {
		return args
	}
	return append(args[:1:1], line.FlagsFirst()...)
}

// takesFlags is false for a command that only has subcommands, and for nil.
func takesFlags(c *cli.Command) bool {
	return c != nil && (len(c.Subcommands) == 0 || len(c.Flags) > 0)
}

// checkTyped returns an error for an unknown flag or a wrong value in the arguments of the program.
// If only values are wrong, and the command runs a job, it also returns the arguments without them. That job then fails with
// the error, and writes its report.
func checkTyped(app *cli.App, args []string) (others []string, mistake error) {
	words := args[1:]
	line := cmdline.Scan(app, words)
	asksForHelp := slices.ContainsFunc(line.Flags, func(f cmdline.TypedFlag) bool { return f.Bare() == "help" || f.Bare() == "h" })
	followsArgument := len(line.Flags) > 0 && line.Flags[0].At > len(line.Path)
	if asksForHelp || (followsArgument && !takesFlags(line.Command)) { // then the subcommand is wrong
		return args, nil
	}
	others = slices.Clone(args)
	for _, f := range slices.Backward(line.Flags) {
		if f.Name == "" {
			others, mistake = nil, explainUnknown(line, f, words)
		} else if err := checkValue(f); err != nil {
			others, mistake = withoutFlag(others, f), err
		}
	}
	if mistake != nil && (len(line.Path) == 0 || !slices.Contains(reportingCommands, line.Path[0])) {
		return nil, mistake
	}
	return others, mistake
}

// withoutFlag removes a flag and its value from the arguments of the program, which may be nil.
func withoutFlag(args []string, f cmdline.TypedFlag) []string {
	at, end := f.At+1, f.At+2
	if args == nil {
		return nil
	}
	if f.HasValue && args[at] == f.Typed {
		end++
	}
	return slices.Delete(args, at, end)
}

// reportingCommands take their mistakes from wrongValueOf.
var reportingCommands = []string{"convert", "run", "measure", "index"}

type mistakeKey struct{}

// wrongValueOf returns the first wrong value of a flag or a variable. That value was removed from the arguments.
func wrongValueOf(c *cli.Context) error {
	err, _ := c.Context.Value(mistakeKey{}).(error)
	return err
}

// explainUnknown returns the error for a flag that the command does not have.
func explainUnknown(line cmdline.Line, f cmdline.TypedFlag, words []string) error {
	if _, err := os.Lstat(words[f.At]); err == nil {
		return usage("%s begins with a dash; for a file write ./%[1]s", words[f.At])
	}
	if f.At > len(line.Path) && strings.Trim(f.Bare(), "0123456789.") == "" { // as in rotate -90
		if calls, sure := kernels.Suggest(words[f.At-1], f.Typed); sure {
			return usage("unknown flag %s; an operation and its parameters are one word: %s", f.Typed, eitherOf(calls))
		}
	}
	if !f.HasValue && f.At+1 < len(words) {
		f.Value = words[f.At+1]
	}
	return unknownFlag(line.Command, strings.Join(line.Path, " "), f.Typed, f.Value)
}

func checkValue(f cmdline.TypedFlag) error {
	if f.LacksValue() {
		return usage("%s needs a value: %s", f.Typed, f.Allowed())
	}
	if !f.HasValue {
		return nil
	}
	if f.Typed == "-"+f.Bare() { // as ImageMagick spells its options
		if advice := spelling.Ours("value", f.Bare(), f.Value); advice != "" {
			return usage("%s %s: %s", f.Typed, f.Value, advice)
		}
	}
	if err := f.Check(f.Value); err != nil && f.Name == "profile" {
		return usage("%s: %v; for a profile of aws, set AWS_PROFILE", f.Typed, err)
	} else if err != nil {
		return usage("%s: %v", f.Typed, err)
	}
	return nil
}
