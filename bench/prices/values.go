package prices

import (
	"cmp"
	"math"
	"regexp"
	"strconv"
	"strings"

	"halorun/internal/lazy"
)

// pattern is compiled when it is first used, so that other commands start no later.
type pattern func() *regexp.Regexp

func newPattern(text string) pattern {
	return lazy.Regexp("(?i)" + text)
}

func (p pattern) MatchString(s string) bool { return p().MatchString(s) }

const (
	codes     = `usd|eur|gbp|chf|jpy|cny|inr|cad|aud|brl|sek|nok|dkk|pln|egp`
	moneyUnit = `(?:(?:us)?\p{Sc}|` + codes + `)`
	speedUnit = `([mg])(bits?(?:/s)?|bps|bes?\b|b[/_]s|b_per_s)`
)

var (
	comment   = newPattern(`(^|\s)(#|//).*`)
	dated     = newPattern(`\b20\d\d\b`) // as titles often are
	money     = newPattern(`\p{Sc}|\b(?:` + codes + `)\b`)
	speed     = newPattern(speedUnit)
	likePrice = newPattern(`^(0[.,]\d+|\d+[.,]\d\d+)$`)
	thousands = newPattern(`^[1-9]\d*,\d\d\d(\.\d+)?$`)
	// The groups are a currency, the number, and its unit.
	quantity = newPattern(`^(` + moneyUnit + `?) *([-+]?(?:\d+,\d\d\d\.|\d*[.,])?\d+(?:e[-+]?\d+)?) *(` +
		moneyUnit + `? *(?:(?:/|per|an) *h(?:r|our)?)?|cores?|v?cpus?|` + speedUnit + `)$`)
)

const (
	mostCores = 4096
	// mostGbit is the largest speed of a network without a unit that means Gbit/s, not Mbit/s.
	mostGbit = 400
)

// set stores the value of a cell, and reports whether it suits its column.
func (s *Size) set(c column, cell string) bool {
	switch c.kind {
	case "":
		return true
	case name:
		s.Name = cell
		return true
	case currency:
		s.Currency = cell
		return true
	}
	m := quantity().FindStringSubmatch(cell)
	if m == nil {
		return false
	}
	number, unit := m[2], m[1]+m[3]
	if thousands.MatchString(number) && (c.kind != price || strings.Contains(number, ".")) {
		number = strings.ReplaceAll(number, ",", "")
	}
	x, err := strconv.ParseFloat(strings.ReplaceAll(number, ",", "."), 64)
	if err != nil || x < 0 || x > 1e9 {
		return false
	}
	units := unit + " " + c.heading
	switch c.kind {
	case price:
		s.Price, s.Currency = x, cmp.Or(s.Currency, strings.ToUpper(money().FindString(strings.ReplaceAll(units, "_", " "))))
		return kindOf(unit) != cores && !speed.MatchString(unit)
	case cores:
		s.Cores = int(x)
		return x == math.Trunc(x) && x >= 1 && x <= mostCores && (unit == "" || kindOf(unit) == cores)
	case disk:
		s.Disk = x * bytesPerSecond(units+" MB/s")
	case network:
		if x > mostGbit {
			units += " Mbit/s"
		}
		s.Network = x * bytesPerSecond(units+" Gbit/s")
	}
	return x >= 0.001 && (unit == "" || speed.MatchString(unit))
}

// bytesPerSecond returns the value of the first unit of speed in a text.
func bytesPerSecond(text string) float64 {
	m := speed().FindStringSubmatch(text)
	x := 1e6
	if strings.EqualFold(m[1], "g") {
		x = 1e9
	}
	if m[2] == "Bps" || strings.HasPrefix(m[2], "B/") || strings.Contains(m[2], "_") {
		return x
	}
	return x / 8
}
