package formula

import (
	"slices"
	"strconv"
	"strings"
	"unicode"

	"halorun/internal/lazy"
)

var tokens = lazy.Regexp(`^(?s:(\d+\.?\d*|\.\d+)([eE][-+]?\d+)?|[bB]\[\*]|[\pL_][\pL\pN\pM_]*|"(\\.|[^"\\])*"|'(\\.|[^'\\])*'|[<>=!]=|\*\*|.|$)`)

// everyBand is the token that stands for each band of the image in turn.
const everyBand = "b[*]"

// signs are those that word processors write.
var signs = strings.NewReplacer("−", "-", "–", "-", "×", "*")

// spaced has the normal forms of the operators that are words.
var spaced = map[string]string{"and": " and ", "or": " or ", "not": "not "}

// tokensOf splits a text. Each space is a token, too.
func tokensOf(text string) (all []string) {
	for text != "" {
		token := tokens().FindString(text)
		all, text = append(all, token), text[len(token):]
	}
	return all
}

// position returns the number of a token such as b1.
func position(token string) (n int, ok bool) {
	digits, ok := strings.CutPrefix(token, "b")
	if !ok || digits == "" || strings.Trim(digits, "0123456789") != "" {
		return 0, false
	}
	n, _ = strconv.Atoi(digits) // the greatest int if it is too long
	return n, true
}

var numbered = lazy.Regexp(`(?i)^(\d{1,2})$|(?:\b|_)b(?:and)?[ _]?(\d+)(?:\b|_)`)

// NumberIn returns the number by which users know a band with a name such as B08, SR_B8 or 8. It is 0 if there is none.
func NumberIn(name string) (n int) {
	if m := numbered().FindStringSubmatch(name); m != nil {
		n, _ = strconv.Atoi(m[1] + m[2]) // the greatest int if it is too long
	}
	return n
}

// beginsName reports whether a token begins as names do.
func beginsName(token string) bool {
	return strings.IndexFunc(token, func(r rune) bool { return unicode.IsLetter(r) || r == '_' }) == 0
}

// IsWord reports whether a name has a meaning of its own in formulas, in any case: b1, nan, band, a function, and, or, not.
func IsWord(name string) bool {
	name = strings.ToLower(name)
	_, isPosition := position(name)
	isFunction := beginsName(name) && functions[name] != nil
	return isPosition || name == "nan" || name == "band" || spaced[name] != "" || isFunction
}

// NeedsOperand reports whether a text ends with an operator, a separator or an opening parenthesis.
func NeedsOperand(text string) bool {
	all := tokensOf(strings.TrimRightFunc(text, unicode.IsSpace))
	if len(all) == 0 {
		return false
	}
	last := signs.Replace(strings.ToLower(all[len(all)-1]))
	return !beginsName(last) && functions[last] != nil || spaced[last] != "" || slices.Contains([]string{"(", ",", ";", "="}, last)
}
