// Package formula parses and computes the expressions of operation calc:
//
//	formula    = either { ";" either }
//	either     = both { "or" both }
//	both       = negated { "and" negated }
//	negated    = "not" negated | comparison
//	comparison = sum [ ( "<" | "<=" | ">" | ">=" | "==" | "!=" ) sum ]
//	sum        = product { ( "+" | "-" ) product }
//	product    = factor { ( "*" | "/" | "%" ) factor }
//	factor     = ( "+" | "-" ) factor | number | "nan" | band | [ function ] "(" either { "," either } ")"
//	band       = "b" digits | "b[*]" | name [ "[" digits "]" ] | "band(" name in quotes ")"
//
// The result of each step is rounded to float32. It is missing if an argument is, unless its function is a guard.
// A guard gets NaN for missing arguments, and its result is missing if it is NaN.
//
// The guards are the functions valid and first, and also and, or and where if their condition calls
// valid. A partner is an additional image that the formula reads by name (option with=NAME=FILE). A
// position is a band given by its number, such as b1.
//
// Parse or Resolve turns text into a Formula. Formula.For binds it to a layout of pixels, which
// gives a Program. A Machine runs a Program on rows.
package formula

import (
	"fmt"
	"slices"
	"strings"
)

// Limits of a formula.
const (
	MaxLength  = 16384 // bytes
	MaxNesting = 64    // of parentheses and signs
	MaxBands   = 1024  // of the result

	maxSteps = 1 << 18 // an expression is repeated for each band of b[*] or of a partner
)

// Formula is a list of expressions, one for each band of the result. It is immutable.
type Formula struct {
	text     string
	outputs  [][]step // in postfix order
	bands    []int    // of the image that are named, from 0, in ascending order
	words    []string // the names without quotes, each once
	bare     []string // those of them that have no brackets
	quoted   []string // the names in band("NAME")
	flags    []string // the names in the first arguments of the function bit
	repeats  bool     // a band of the image meets each of several bands of a partner
	every    bool     // an expression has b[*]
	partners []Input  // of Resolve
}

// step pushes a band or a number, or replaces the arguments of a function by its result.
type step struct {
	function *function
	name     string // of the function
	input    int    // that has the band: 0 for the image, or a partner, from 1
	band     int    // from 0, or noBand
	exact    bool   // the band is the first argument of bit or valid, which get its samples unrounded
	number   float32
}

// Values of step.band.
const (
	noBand   = -1
	eachBand = -2 // only while an expression is parsed
)

// String returns the formula in lower case apart from names, and with spaces only at and, or and not.
func (f *Formula) String() string { return f.text }

// Bands returns the numbers of the image's bands that the formula names, from 1, in ascending order.
func (f *Formula) Bands() (numbers []int) {
	for _, band := range f.bands {
		numbers = append(numbers, band+1)
	}
	return numbers
}

// HasEveryBand reports whether the formula has b[*], which Bands does not count.
func (f *Formula) HasEveryBand() bool { return f.every }

// Renumbered returns the text of the formula for an image that has only its Bands.
func (f *Formula) Renumbered() string {
	return f.Rewritten(func(n int) string { return fmt.Sprint("b", slices.Index(f.bands, n-1)+1) })
}

// Rewritten returns the text of the formula with other words for the positions of bands.
func (f *Formula) Rewritten(band func(position int) string) string {
	var b strings.Builder
	for _, token := range tokensOf(f.text) {
		if n, ok := position(token); ok {
			token = band(n)
		}
		b.WriteString(token)
	}
	return b.String()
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

// has reports whether any step satisfies a condition.
func (f *Formula) has(condition func(step) bool) bool {
	return slices.ContainsFunc(f.outputs, func(steps []step) bool { return slices.ContainsFunc(steps, condition) })
}
