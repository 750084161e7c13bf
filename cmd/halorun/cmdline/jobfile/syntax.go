package jobfile

import (
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"halorun/internal/lazy"
)

// zeroBasedErrors lists beginnings of messages for which the YAML library counts lines from 0.
var zeroBasedErrors = []string{"did not find expected node content", "did not find expected key", "did not find expected '-'", "did not find expected ','", "did not find expected <"}

// quoteErrors lists parts of messages that are typical for a value without necessary quotes.
var quoteErrors = []string{"cannot start any token", "not allowed in this context", "unknown anchor", "node content", "expected alphabetic", "expected key"}

// noBreakKey matches a key and a no-break space, as in text copied from web pages.
var noBreakKey = lazy.Regexp(`(?m)^[\w-]+:\x{a0}`)

// syntax converts an error of the YAML library to one with the name of the file and the right line.
func syntax(name, text string, err error) error {
	message := strings.TrimPrefix(err.Error(), "yaml: ")
	line := 1
	if m := regexp.MustCompile(`^line (\d+): `).FindStringSubmatch(message); m != nil {
		line, _ = strconv.Atoi(m[1])
		message = message[len(m[0]):]
		if slices.ContainsFunc(zeroBasedErrors, func(p string) bool { return strings.HasPrefix(message, p) }) {
			line++
		}
	} else if m := regexp.MustCompile(`^unknown anchor '(.*)'`).FindStringSubmatch(message); m != nil {
		line = lineOf(text, strings.Index(text, "*"+m[1]))
	} else if i := strings.IndexFunc(text, unreadable); i >= 0 {
		line = lineOf(text, i)
	}
	hint := ""
	if !utf8.ValidString(text) {
		hint = "; save the file as UTF-8"
	} else if at := noBreakKey().FindStringIndex(text); at != nil {
		line, hint = lineOf(text, at[0]), "; replace the no-break space after the colon by a space"
	} else if slices.ContainsFunc(quoteErrors, func(p string) bool { return strings.Contains(message, p) }) {
		hint = "; put quotes around a value that begins with @ * & ! % - [ or {, or contains ': ' or ' #'"
	}
	return fmt.Errorf("%s: invalid YAML: %s%s", place(name, line), message, hint)
}

// unreadable reports whether YAML forbids a character.
func unreadable(r rune) bool {
	return r == utf8.RuneError || r < ' ' && r != '\t' && r != '\n' && r != '\r' || r == 0x7f
}

func lineOf(text string, offset int) int {
	return 1 + strings.Count(text[:max(offset, 0)], "\n")
}
