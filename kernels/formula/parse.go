// Package formula parses and computes the expressions of operation calc:
//
//	formula    = comparison { ";" comparison }
//	comparison = sum [ ( "<" | "<=" | ">" | ">=" | "==" | "!=" ) sum ]
//	sum        = product { ( "+" | "-" ) product }
//	product    = factor { ( "*" | "/" ) factor }
//	factor     = ( "+" | "-" ) factor | number | "nan" | band | [ function ] "(" comparison { "," comparison } ")"
//	band       = "b" digits | name | "band(" name in quotes ")"
//
// The result of each step is rounded to float32.
package formula

import (
	"fmt"
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"unicode"
	"unicode/utf8"
)

// Limits of a formula.
const (
	MaxLength  = 16384 // bytes
	MaxNesting = 64    // of parentheses and signs
	MaxBands   = 1024  // of the result
)

// Formula is a list of expressions, one for each band of the result. It is immutable.
type Formula struct {
	text    string
	outputs [][]step // in postfix order
	bands   []int    // that are named, from 0, in ascending order
	depth   int      // of the stack
	named   bool     // see NamesBands
}

// step pushes a band or a number, or replaces the arguments of a function by its result.
type step struct {
	function *function
	name     string // of the function
	band     int    // index in Formula.bands, or -1
	number   float32
}

// Error is a mistake in a formula.
type Error struct {
	At      int    // the character, from 1
	Rest    string // the beginning of the text from there on
	Problem string
}

func (e *Error) Error() string {
	if e.Rest == "" {
		return fmt.Sprintf("at character %d, the end: %s", e.At, e.Problem)
	}
	return fmt.Sprintf("at character %d, %q: %s", e.At, e.Rest, e.Problem)
}

// Parse reads a formula for pictures with the given number of bands. Its error is an *Error.
func Parse(text string, bands int) (*Formula, error) {
	f, err := (&parser{source: text, bands: bands}).parse()
	if err == nil && len(f.text) > MaxLength { // escapes have made it longer
		return Parse(f.text, bands)
	}
	return f, err
}

func (p *parser) parse() (*Formula, error) {
	if len(p.source) > MaxLength {
		p.from = MaxLength
		p.fail("the expression is too long; the limit is %d bytes", MaxLength)
	}
	for p.next(); p.err == nil; p.next() {
		if len(p.outputs) == MaxBands {
			p.fail("too many output bands; the limit is %d", MaxBands)
		}
		p.outputs, p.height = append(p.outputs, nil), 0
		p.comparison()
		if p.token == "" {
			break
		} else if p.token != ";" {
			p.unexpected("an operator")
		}
	}
	if p.err != nil {
		return nil, p.err
	}
	f := p.Formula
	f.text = string(p.normal)
	slices.Sort(f.bands)
	f.bands = slices.Compact(f.bands)
	for _, steps := range f.outputs {
		for i, s := range steps {
			if s.band >= 0 {
				steps[i].band, _ = slices.BinarySearch(f.bands, s.band)
			}
		}
	}
	return &f, nil
}

// String returns the formula in lower case and without spaces, apart from the names of bands.
func (f *Formula) String() string { return f.text }

// Bands returns the numbers of the bands that the formula names, from 1, in ascending order.
func (f *Formula) Bands() (numbers []int) {
	for _, band := range f.bands {
		numbers = append(numbers, band+1)
	}
	return numbers
}

var bandNames = sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(`b\d+`) })

// Renumbered returns the text of the formula for a picture that has only its Bands.
func (f *Formula) Renumbered() string {
	return bandNames().ReplaceAllStringFunc(f.text, func(name string) string {
		n, _ := strconv.Atoi(name[1:]) // Parse has checked it
		return fmt.Sprint("b", slices.Index(f.bands, n-1)+1)
	})
}

// Outputs returns the number of bands of the result.
func (f *Formula) Outputs() int { return len(f.outputs) }

// Steps returns the number of steps for a pixel.
func (f *Formula) Steps() (n int) {
	for _, steps := range f.outputs {
		n += len(steps)
	}
	return n
}

// parser descends recursively. After the first error it sees only the end of the text.
type parser struct {
	Formula
	source   string
	bands    int
	token    string // in lower case; "" at the end
	from, to int    // the token's bytes in source
	nesting  int
	height   int // of the stack
	normal   []byte
	mark     int // where the token begins in normal
	resolves bool
	names    []string
	err      *Error
}

var tokens = sync.OnceValue(func() *regexp.Regexp {
	return regexp.MustCompile(`^(?s:(\d+\.?\d*|\.\d+)([eE][-+]?\d+)?|[\pL_][\pL\pN\pM_]*|"(\\.|[^"\\])*"|'(\\.|[^'\\])*'|[<>=!]=|\*\*|.|$)`)
})

// signs are those that word processors write.
var signs = strings.NewReplacer("−", "-", "–", "-", "×", "*")

func (p *parser) next() {
	if p.err != nil {
		return
	}
	rest := strings.TrimLeftFunc(p.source[p.to:], unicode.IsSpace)
	token := tokens().FindString(rest)
	p.from = len(p.source) - len(rest)
	p.to, p.token = p.from+len(token), signs.Replace(strings.ToLower(token))
	p.mark, p.normal = len(p.normal), append(p.normal, p.token...)
}

func (p *parser) fail(format string, args ...any) {
	if p.err == nil {
		rest := fmt.Sprintf("%.16s", p.source[p.from:])
		p.err = &Error{utf8.RuneCountInString(p.source[:p.from]) + 1, rest, fmt.Sprintf(format, args...)}
	}
	p.token = ""
}

// hints are for operators of other languages.
var hints = map[string]string{
	"^": "use pow(x,y) for powers", "**": "use pow(x,y) for powers", "=": "use == to compare",
	"&": "use * between comparisons that must both hold", "|": "use max(x,y) for comparisons of which one must hold",
}

func (p *parser) unexpected(wanted string) {
	if hint := hints[p.token]; hint != "" {
		p.fail("%s", hint)
	}
	p.fail("expected %s", wanted)
}

func (p *parser) emit(s step) {
	p.height++
	if s.function != nil {
		p.height -= s.function.arguments
	}
	p.depth = max(p.depth, p.height)
	last := &p.outputs[len(p.outputs)-1]
	*last = append(*last, s)
}

func (p *parser) call(name string) { p.emit(step{function: functions[name], name: name, band: -1}) }

var comparisons = []string{"<", "<=", ">", ">=", "==", "!="}

func (p *parser) comparison() {
	p.sum()
	if operator := p.token; slices.Contains(comparisons, operator) {
		p.next()
		p.sum()
		p.call(operator)
	}
	if slices.Contains(comparisons, p.token) {
		p.fail("comparisons cannot be chained; write (x<y)*(y<z)")
	}
}

func (p *parser) sum()     { p.series(p.product, "+", "-") }
func (p *parser) product() { p.series(p.factor, "*", "/") }

func (p *parser) series(operand func(), operators ...string) {
	for operand(); slices.Contains(operators, p.token); {
		operator := p.token
		p.next()
		operand()
		p.call(operator)
	}
}

func (p *parser) factor() {
	if p.nesting > MaxNesting {
		p.fail("the expression is nested too deeply; the limit is %d levels", MaxNesting)
	}
	p.nesting++
	defer func() { p.nesting-- }()
	token := p.token
	digits, named := strings.CutPrefix(token, "b")
	switch first := (token + " ")[0]; {
	case token == "+" || token == "-":
		p.next()
		p.factor()
		if token == "-" {
			p.call(negation)
		}
		return
	case token == "(":
		p.next()
		p.comparison()
		if p.token != ")" {
			p.unexpected("an operator or )")
		}
	case first >= '0' && first <= '9' || first == '.' || token == "nan":
		v, err := strconv.ParseFloat(token, 32)
		if err != nil {
			p.fail("not a number from 0 to %.2g", math.MaxFloat32)
		}
		p.emit(step{band: -1, number: float32(v)})
	case named && digits != "" && strings.Trim(digits, "0123456789") == "":
		n, err := strconv.Atoi(digits)
		if err != nil || n < 1 || n > p.bands {
			p.fail("no such band; the first is b1 and the last is b%d", p.bands)
		}
		p.Formula.bands = append(p.Formula.bands, n-1)
		p.emit(step{band: n - 1})
	case strings.IndexFunc(token, func(r rune) bool { return unicode.IsLetter(r) || r == '_' }) != 0:
		p.unexpected("a band such as b1, a number, a function or (")
	case token == "band":
		p.quotedName()
	case functions[token] != nil:
		p.arguments(token)
	case strings.HasPrefix(strings.TrimSpace(p.source[p.to:]), "("):
		p.fail("unknown name; use bands such as b1, nan, or %s", Functions)
	default:
		p.band(p.source[p.from:p.to], p.mark, p.source[p.from:p.to])
	}
	p.next()
}

// arguments reads a call, up to its closing parenthesis.
func (p *parser) arguments(name string) {
	wanted, folds := functions[name].arguments, name == "min" || name == "max"
	p.next()
	if p.token != "(" {
		p.unexpected("( after " + name)
	}
	for given := 1; p.err == nil; given++ {
		p.next()
		p.comparison()
		if given >= wanted {
			p.call(name)
		}
		switch {
		case p.token == ")" && given >= wanted:
			return
		case p.token == ")", p.token == "," && given == wanted && !folds:
			p.fail("wrong number of arguments; use %s(%s)", name, "x,y,z"[:2*wanted-1])
		case p.token != ",":
			p.unexpected("an operator, a comma or )")
		}
	}
}
