package formula

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"

	"halorun/internal/lru"
	"halorun/internal/notice"
)

// Error is a mistake in a formula.
type Error struct {
	At      int    // the character, from 1
	Rest    string // the beginning of the text from there on
	Problem notice.Text
}

func (e *Error) Error() string { return e.Words().String() }

func (e *Error) Words() notice.Text {
	if e.Rest == "" {
		return notice.Textf("at character %d, the end: %s", e.At, e.Problem)
	}
	return notice.Textf("at character %d, %q: %s", e.At, e.Rest, e.Problem)
}

// Parse reads a formula for images with the given number of bands. Its error is an *Error.
func Parse(text string, bands int) (*Formula, error) {
	return parsed.Memo(fmt.Sprint(bands, " ", text), func() (*Formula, int64, error) {
		const bytesPerLetter = 100
		f, err := (&parser{source: text, mostBands: bands}).parse()
		return f, bytesPerLetter * int64(len(text)+10), err
	})
}

// parsed has recent formulas, because a folder job parses its formula for each image.
var parsed lru.Cache[string, *Formula]

// parser descends recursively. After the first error it sees only the end of the text.
type parser struct {
	Formula
	source    string
	mostBands int
	token     string // in lower case; "" at the end
	from, to  int    // the token's bytes in source
	nesting   int
	inBits    int      // how many first arguments of bit are open
	steps     []step   // of the current expression
	widest    Input    // the expression's first partner without brackets that has several bands
	normal    []byte   // the normal form of the text so far, which becomes Formula.String
	mark      int      // where the token begins in normal
	resolves  bool     // names are looked up (Resolve), not only collected (Parse)
	names     []string // of the image's bands, if resolves is set
	err       *Error
}

func (p *parser) parse() (*Formula, error) {
	if len(p.source) > MaxLength {
		p.from = MaxLength
		p.fail("the expression is too long; the limit is %d bytes", MaxLength)
	}
	for p.next(); p.err == nil; p.next() {
		p.output()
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
	if len(f.text) > MaxLength { // escapes, spaces or positions have made it longer
		return Parse(f.text, p.mostBands)
	}
	slices.Sort(f.bands)
	f.bands = slices.Compact(f.bands)
	return &f, nil
}

// output reads an expression, and adds its bands to the result.
func (p *parser) output() {
	start := p.from
	p.steps, p.widest = nil, Input{Bands: 1}
	p.either()
	n := p.widest.Bands
	if slices.ContainsFunc(p.steps, func(s step) bool { return s.input == 0 && s.band == eachBand }) {
		n, p.every = max(1, len(p.names)), true
	}
	switch {
	case p.err != nil:
	case p.widest.Bands > 1 && p.widest.Bands != n:
		p.from = start
		p.fail("%s has %d bands, but b[*] has %d; choose one, as in %[1]s[1]", p.widest.Name, p.widest.Bands, n)
	case len(p.outputs)+n > MaxBands:
		p.from = start
		p.fail("too many output bands; the limit is %d", MaxBands)
	case p.Steps()+n*len(p.steps) > maxSteps:
		p.from = start
		p.fail("the expression is too long for %d bands; split it into several calc operations", n)
	default:
		p.addForEachBand(n)
	}
}

func (p *parser) next() {
	if p.err != nil {
		return
	}
	rest := p.rest()
	token := tokens().FindString(rest)
	p.from = len(p.source) - len(rest)
	p.to, p.token = p.from+len(token), signs.Replace(strings.ToLower(token))
	p.mark, p.normal = len(p.normal), append(p.normal, cmp.Or(spaced[p.token], p.token)...)
}

// rest returns the source from the next token on.
func (p *parser) rest() string { return strings.TrimLeftFunc(p.source[p.to:], unicode.IsSpace) }

func (p *parser) fail(format string, args ...any) {
	if p.err == nil {
		rest := fmt.Sprintf("%.16s", p.source[p.from:])
		p.err = &Error{utf8.RuneCountInString(p.source[:p.from]) + 1, rest, notice.Textf(format, args...)}
	}
	p.token = ""
}

// hints are for operators of other languages, and for misplaced ones.
var hints = map[string]string{
	"^": "use pow(x,y) for powers", "**": "use pow(x,y) for powers", "=": "use == to compare",
	"&": `use "x and y" for conditions, or bit(x,n) for flags`, "|": `use "x or y" for conditions, or bit(x,n) for flags`,
	"!": `use "not x"`, "~": `use "not x"`, "?": "use where(c,x,y)", "in": `use "x==3 or x==8"`,
	"[": "brackets choose a band of a partner, as in NAME[2]; the bands of INPUT are b1, b2, …, or b[*] for each",
}

func (p *parser) unexpected(wanted string) {
	if hint := hints[p.token]; hint != "" {
		p.fail("%s", hint)
	}
	p.fail("expected %s", wanted)
}

func (p *parser) emit(s step) { p.steps = append(p.steps, s) }

func (p *parser) emitNumber(v float32) { p.emit(step{band: noBand, number: v}) }

// call emits a function. If one of the conditions has valid, the function's guard replaces it.
func (p *parser) call(name string, conditions ...step) {
	f := functions[name]
	if guards[name] != nil && slices.ContainsFunc(conditions, func(s step) bool { return s.name == "valid" }) {
		f = guards[name]
	}
	p.emit(step{function: f, name: name, band: noBand})
}

// nested reads a part that may contain itself.
func (p *parser) nested(part func()) {
	if p.nesting > MaxNesting {
		p.fail("the expression is nested too deeply; the limit is %d levels", MaxNesting)
	}
	p.nesting++
	part()
	p.nesting--
}

func (p *parser) either()  { p.series(p.both, "or") }
func (p *parser) both()    { p.series(p.negated, "and") }
func (p *parser) sum()     { p.series(p.product, "+", "-") }
func (p *parser) product() { p.series(func() { p.nested(p.factor) }, "*", "/", "%") }

func (p *parser) series(operand func(), operators ...string) {
	start := len(p.steps)
	for operand(); slices.Contains(operators, p.token); {
		operator := p.token
		p.next()
		operand()
		p.call(operator, p.steps[start:]...)
	}
}

func (p *parser) negated() {
	if p.token != "not" {
		p.comparison()
		return
	}
	p.next()
	p.nested(p.negated)
	p.emitNumber(0)
	p.call("==")
}

var comparisons = []string{"<", "<=", ">", ">=", "==", "!="}

func (p *parser) comparison() {
	p.sum()
	if operator := p.token; slices.Contains(comparisons, operator) {
		p.next()
		p.sum()
		p.call(operator)
	}
	if slices.Contains(comparisons, p.token) {
		p.fail(`comparisons cannot be chained; write "x<y and y<z"`)
	}
}

func (p *parser) factor() {
	token := p.token
	n, isPosition := position(token)
	switch first := (token + " ")[0]; {
	case token == "+" || token == "-":
		p.next()
		p.nested(p.factor)
		if token == "-" {
			p.call(negation)
		}
		return
	case token == "(":
		p.next()
		p.either()
		if p.token != ")" {
			p.unexpected("an operator or )")
		}
	case first >= '0' && first <= '9' || first == '.' || token == "nan":
		v, err := strconv.ParseFloat(token, 32)
		if err != nil {
			p.fail("not a number from 0 to %.2g", math.MaxFloat32)
		}
		p.emitNumber(float32(v))
	case token == everyBand:
		p.emit(step{band: eachBand})
	case isPosition:
		if n < 1 || n > p.mostBands {
			p.fail("no such band; the first is b1 and the last is b%d", p.mostBands)
		}
		p.emitBand(n)
	case token == "not":
		p.fail(`not binds less tightly than the operator before it; write "(not x)"`)
	case !beginsName(token) || spaced[token] != "":
		p.unexpected("a band such as b1, a number, a function or (")
	case token == "band":
		p.quotedName()
	case functions[token] != nil:
		p.arguments(token)
	case strings.HasPrefix(p.rest(), "("):
		p.fail("unknown name; use bands such as b1, nan, or %s", Functions)
	default:
		p.word(p.source[p.from:p.to])
	}
	p.next()
}

// arguments reads a call, up to its closing parenthesis.
func (p *parser) arguments(name string) {
	wanted, folds := functions[name].arguments, name == "min" || name == "max" || name == "first"
	p.next()
	if p.token != "(" {
		p.unexpected("( after " + name)
	}
	var first []step
	for given := 1; p.err == nil; given++ {
		p.next()
		start, from := len(p.steps), p.from
		if name == "bit" && given == 1 {
			p.inBits++
			p.either()
			p.inBits--
		} else {
			p.either()
		}
		if given == 1 {
			first = p.steps[start:]
			if len(first) == 1 && (name == "bit" || name == "valid") {
				first[0].exact = true
			}
		}
		if name == "bit" && given == 2 && p.err == nil && isWrongBit(p.steps[start:]) {
			p.from = from
			p.fail("bits are numbered from 0, the lowest, to %d", lastBit)
		}
		if given >= wanted {
			p.call(name, first...)
		}
		switch {
		case p.token == ")" && given >= wanted:
			return
		case p.token == ")", p.token == "," && given == wanted && !folds:
			p.fail("wrong number of arguments; use %s(%s)", name, cmp.Or(parameters[name], "x,y,z"[:2*wanted-1]))
		case p.token != ",":
			p.unexpected("an operator, a comma or )")
		}
	}
}

// parameters has the names that are not x, y and z.
var parameters = map[string]string{"bit": "x,n", "atan2": "y,x", "first": "a,b,…"}

// isWrongBit reports whether an expression is a number, perhaps with a sign, that no bit has.
func isWrongBit(steps []step) bool {
	switch first := steps[0]; {
	case first.band != noBand || first.name != "":
		return false
	case len(steps) == 2 && steps[1].name == negation:
		return !isBit(-first.number)
	default:
		return len(steps) == 1 && !isBit(first.number)
	}
}
