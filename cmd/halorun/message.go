package main

import (
	"regexp"
	"slices"
	"strings"
	"sync"

	"github.com/urfave/cli/v2"

	"halorun/launcher/job"
)

// optionPattern matches "option NAME" and "option NAME=VALUE" in errors of packages that do not
// know the flags; see package option.
var optionPattern = sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(`\boption ([a-z][a-z-]*)(=(\S*[^\s;,.)]))?`) })

// isRunFlag reports whether halorun run has the flag.
func isRunFlag(name string) bool {
	return slices.ContainsFunc(runCommand().Flags, func(f cli.Flag) bool { return f.Names()[0] == name })
}

// nameFlags replaces "option NAME=VALUE" in text by the flag --NAME VALUE.
func nameFlags(text string) string {
	if !strings.Contains(text, "option ") {
		return text
	}
	return optionPattern().ReplaceAllStringFunc(text, func(found string) string {
		parts := optionPattern().FindStringSubmatch(found)
		switch {
		case !isRunFlag(parts[1]):
			return found
		case parts[3] != "":
			return "--" + parts[1] + " " + parts[3]
		}
		return "--" + parts[1]
	})
}

// message returns the line that is printed for err. The traceback of user code follows it.
func message(err error) string {
	return strings.TrimSuffix(nameFlags(job.Message(err))+"\n"+job.Traceback(err), "\n")
}
