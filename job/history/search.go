package history

import (
	"database/sql/driver"
	"regexp"
	"strings"
	"unicode"
	"unicode/utf8"

	"modernc.org/sqlite"
)

// foldCase returns text for comparisons that ignore case. Upper case comes first, because letters
// such as σ and ς share one capital.
func foldCase(s string) string {
	return strings.ReplaceAll(strings.ToLower(strings.ToUpper(s)), "ß", "ss")
}

// SQLite's own function lower knows only ASCII.
func init() {
	sqlite.MustRegisterDeterministicScalarFunction("fold_case", 1, func(_ *sqlite.FunctionContext, args []driver.Value) (driver.Value, error) {
		text, _ := args[0].(string)
		return foldCase(text), nil
	})
}

func containsInSQLite(c *condition, column, text string) string {
	return "instr(fold_case(" + column + "), " + c.value(foldCase(text)) + ") > 0"
}

func containsInPostgres(c *condition, column, text string) string {
	return column + " ~ " + c.value(anyCase(text))
}

// anyCase returns a regular expression that matches where foldCase of a string contains foldCase of
// text. It lists the forms of each letter, because what a server knows about case depends on its locale.
func anyCase(text string) string {
	var pattern strings.Builder
	for rest := foldCase(text); rest != ""; {
		r, n := utf8.DecodeRuneInString(rest)
		if r == 's' {
			n = len(rest) - len(strings.TrimLeft(rest, "s"))
			pattern.WriteString(formsOfS(n, pattern.Len() == 0, n == len(rest)))
		} else {
			pattern.WriteString(formsOf(r))
		}
		rest = rest[n:]
	}
	return pattern.String()
}

// formsOfS returns a regular expression for n letters s, of which any two neighbours may be one ß.
// The first and the last letter of a text may also be half of a ß.
func formsOfS(n int, first, last bool) string {
	switch {
	case n == 0:
		return ""
	case n == 1 && (first || last):
		return "(?:" + formsOf('s') + "|" + formsOf('ß') + ")"
	case n == 1:
		return formsOf('s')
	}
	left, right := n/2, n-n/2
	return "(?:" + formsOfS(left, first, false) + formsOfS(right, false, last) +
		"|" + formsOfS(left-1, first, false) + formsOf('ß') + formsOfS(right-1, false, last) + ")"
}

// formsOf returns a regular expression for all cases of a character.
func formsOf(r rune) string {
	forms := regexp.QuoteMeta(string(r))
	for other := unicode.SimpleFold(r); other != r; other = unicode.SimpleFold(other) {
		if foldCase(string(other)) == foldCase(string(r)) {
			forms += "|" + string(other)
		}
	}
	if r == 'i' {
		forms += "|İ|ı"
	}
	return "(?:" + forms + ")"
}
