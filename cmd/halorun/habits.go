package main

import (
	"cmp"
	"fmt"
	"os"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"halorun/cmd/halorun/cmdline"
	"halorun/internal/lazy"
	"halorun/internal/readable"
	"halorun/internal/spelling"
	"halorun/kernels"
)

// adviceFor returns what convert and run have for a word of another program and the value after it,
// or "".
func adviceFor(name, value string) string {
	return cmp.Or(spelling.Ours("size", value, ""), spelling.Ours("size", name, value), spelling.Ours("convert", name, value))
}

// sizeAndFit matches sharp's way to resize, in one word or in several.
var sizeAndFit = lazy.Regexp(`^\w+[: ](\d+x\d+)[, ]fit=(\w+)`)

// adviceForOp is adviceFor for the invalid operation ops[i]. For Halorun's own operations it knows
// only the sizes of other programs, since their own errors explain all else better.
func adviceForOp(ops []string, i int) string {
	words := strings.FieldsFunc(ops[i], func(r rune) bool { return strings.ContainsRune(":,= ", r) })
	if len(words) == 0 {
		return ""
	}
	next := ops[i+1 : min(i+2, len(ops))] // it may be the value, as in: extent 600x800
	words = slices.Concat(words, next, []string{""})

	d, err := operation(words[0])
	isValue := i > 0 && strings.Trim(ops[i], "0123456789.x%") == "" // as in blur 0x3
	if err != nil && !isValue {
		return adviceFor(words[0], words[1])
	}

	_, value, _ := strings.Cut(ops[i], ":")
	value, _, _ = strings.Cut(value, ",")
	if advice := spelling.Ours("size", d.Name, cmp.Or(value, words[1])); advice != "" {
		return advice
	}

	if d.Name == "resize" || d.Name == "thumbnail" {
		if m := sizeAndFit().FindStringSubmatch(strings.Join(ops[i:], " ")); m != nil {
			size, fit := m[1], m[2]
			return spelling.Ours("size", fit, size)
		}
		for _, word := range words {
			if advice := spelling.Ours("size", word, ""); advice != "" {
				return advice
			}
		}
	}
	if isValue {
		return spelling.Ours("size", ops[i-1], ops[i])
	}
	return spelling.Ours("size", words[0], words[1])
}

// unknownFlag returns the error for a flag that the command with the full name path lacks. value is the text after it.
func unknownFlag(command *cli.Command, path, typed, value string) error {
	name, known := strings.TrimLeft(typed, "-"), cmdline.Names(command)
	takesOps := path == "convert" || path == "run"
	advice := cmp.Or(
		when(takesOps, adviceFor(name, value)),
		spelling.Ours(path, name, value),
		when(slices.Contains(known, "login"), spelling.Ours("login", name, value)),
	)
	if advice != "" {
		return usage("unknown flag %s; %s", typed, advice)
	}

	if name == "co" { // a creation option of GDAL, such as COMPRESS=LZW
		name, value, _ = strings.Cut(value, "=")
	}
	near := cmdline.Nearest(name, known)
	if typed == "-co" && len(near) == 0 {
		near = cmdline.Nearest("compression", known)
	}
	calls, sure := kernels.Suggest(name, value)
	if takesOps && len(calls) > 0 && (sure || len(near) == 0) {
		return usage("unknown flag %s; after OUTPUT, use the operation %s", typed, eitherOf(calls))
	}
	for i, n := range near {
		f, _ := cmdline.Find(command, n)
		near[i] = f.Typed(strings.ToLower(value))
	}
	hint := spelling.Hint(near)
	if takesOps && hint == "" {
		hint = searchHint(name)
	}
	return usage("unknown flag %s; %s'halorun help %s' lists all flags", typed, hint, path)
}

// searchHint returns a clause that leads to the search if that finds an unknown name, and otherwise "".
func searchHint(name string) string {
	name = strings.ToLower(name)
	if strings.Trim(name, "abcdefghijklmnopqrstuvwxyz") != "" || len(wordsOf(name)) != 1 || search(newApp("convert"), name) == "" {
		return ""
	}
	return fmt.Sprintf("'halorun help %s' may have what you need; ", name)
}

// eitherOf joins alternatives, each as a shell needs it.
func eitherOf(calls []string) string {
	var quoted []string
	for _, call := range calls {
		quoted = append(quoted, readable.Shell(call))
	}
	return strings.Join(quoted, " or ")
}

// unknownCommand returns the error for arguments that do not begin with a command.
func unknownCommand(app *cli.App, args []string) error {
	name := args[0]
	var known, files []string
	for _, c := range app.Commands {
		known = append(known, c.Name)
	}
	for _, arg := range args {
		if looksLikeFile(arg) {
			files = append(files, readable.Shell(arg))
		}
	}
	inOut := "INPUT OUTPUT"
	if len(files) == 2 {
		inOut = strings.Join(files, " ")
	}
	calls, sure := kernels.Suggest(name, args[len(args)-1])
	advice := adviceFor(name, "")
	remedy := cmp.Or(spelling.Hint(spelling.Nearest(name, known)), searchHint(name)) + "'halorun convert INPUT OUTPUT [OP...]' changes images"
	switch same := spelling.Ours("command", name, ""); {
	case same != "" && same != "convert":
		remedy = fmt.Sprintf("use 'halorun %s'", same)
	case sure:
		remedy = fmt.Sprintf("use: halorun convert %s %s", inOut, eitherOf(calls))
	case same == "convert" || looksLikeFile(name):
		remedy = fmt.Sprintf("use: halorun convert %s [OP...]", inOut)
	case advice != "":
		remedy = advice
	}
	return usage("unknown command %.200q; %s; 'halorun --help' lists all commands", name, remedy)
}

// looksLikeFile reports whether an argument names a file or a folder, rather than a flag, a number or an operation.
func looksLikeFile(arg string) bool {
	_, err := os.Lstat(arg)
	return err == nil || strings.ContainsAny(arg, "./") && !strings.Contains(arg, "=") && strings.Trim(arg, "0123456789.x%+-") != ""
}
