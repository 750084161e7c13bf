package history

import (
	"database/sql/driver"
	"regexp"
	"strings"
	"unicode"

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

// anyCase returns a regular expression that finds text in any case. It lists the forms of each
// letter, because what a server knows about case depends on its locale.
func anyCase(text string) string {
	var pattern strings.Builder
	for _, r := range strings.ReplaceAll(foldCase(text), "ss", "ß") {
		pattern.WriteString(formsOf(r))
	}
	return pattern.String()
}

// formsOf returns a regular expression for all cases of a character.
func formsOf(r rune) string {
	forms := regexp.QuoteMeta(string(r))
	for other := unicode.SimpleFold(r); other != r; other = unicode.SimpleFold(other) {
		forms += "|" + string(other)
	}
	switch r {
	case 'i':
		forms += "|İ|ı"
	case 'ß':
		forms += "|" + formsOf('s') + "{2}"
	}
	return "(?:" + forms + ")"
}
