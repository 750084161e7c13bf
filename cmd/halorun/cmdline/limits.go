package cmdline

import (
	"fmt"
	"math"
	"regexp"
	"strconv"
	"time"

	"github.com/urfave/cli/v2"

	"halorun/internal/option"
)

// Limits are the allowed values of a flag, wherever the value comes from. The JSON schema of job
// files has the same limits.
type Limits struct {
	What        string // name of the value in messages, such as "the number of ranks"
	Least, Most int64  // of a number, or of a duration in nanoseconds
	Pattern     string // regular expression for a text, valid in Go and JavaScript
}

type limitedInt struct {
	*cli.IntFlag
	limits Limits
}

type limitedInt64 struct {
	*cli.Int64Flag
	limits Limits
}

type limitedTime struct {
	*cli.DurationFlag
	limits Limits
}

type limitedText struct {
	*cli.StringFlag
	limits Limits
}

// NoLimit is the upper limit of numbers that have none.
const NoLimit = math.MaxInt64

// Within returns a flag that takes numbers from least to most.
func Within(f *cli.IntFlag, what string, least, most int64) cli.Flag {
	return &limitedInt{f, Limits{What: what, Least: least, Most: most}}
}

// Positive returns a flag that takes numbers of at least 1.
func Positive(f *cli.Int64Flag, what string) cli.Flag {
	return &limitedInt64{f, Limits{What: what, Least: 1, Most: NoLimit}}
}

// AtLeast returns a flag that takes durations of at least least. With 1 ns, help and errors say
// "more than 0".
func AtLeast(f *cli.DurationFlag, least time.Duration) cli.Flag {
	return &limitedTime{f, Limits{What: "the time", Least: int64(least), Most: NoLimit}}
}

// Matching returns a flag that takes texts that match pattern. form describes them, such as "an
// absolute path". An empty text means that the flag is not set.
func Matching(f *cli.StringFlag, form, pattern string) cli.Flag {
	return &limitedText{f, Limits{What: form, Pattern: pattern}}
}

// Matching limits the values that are not among the words, like the function Matching. pattern must
// match the words, too.
func (f *Choice) Matching(form, pattern string) *Choice {
	f.limits = &Limits{What: form, Pattern: pattern}
	return f
}

// UpTo limits the numbers among the values that Matching allows, for the schema.
func (f *Choice) UpTo(most int64) *Choice {
	f.limits.Most = most
	return f
}

// limitsOf returns the limits and kind of a flag. The limits are nil if it has none.
func limitsOf(f cli.Flag) (*Limits, Kind) {
	switch f := unwrap(f).(type) {
	case *limitedInt:
		return &f.limits, Whole
	case *limitedInt64:
		return &f.limits, Whole
	case *limitedTime:
		return &f.limits, Time
	case *limitedText:
		return &f.limits, Text
	case *Choice:
		return f.limits, Text
	}
	return nil, Text
}

// allow reports whether text is within the limits. text must be valid for the kind.
func (l *Limits) allow(kind Kind, text string) bool {
	var n int64
	switch kind {
	case Whole:
		n, _ = strconv.ParseInt(option.Decimal(text), 0, 64)
	case Time:
		d, _ := time.ParseDuration(text)
		n = int64(d)
	default:
		return text == "" || regexp.MustCompile(l.Pattern).MatchString(text)
	}
	return l.Least <= n && n <= l.Most
}

// between describes the limits of a number or duration, such as "from 1 to 100".
func (l *Limits) between(kind Kind) string {
	switch {
	case kind == Time && l.Least == 1:
		return "more than 0"
	case kind == Time:
		return fmt.Sprintf("at least %v", time.Duration(l.Least))
	case l.Most == NoLimit:
		return fmt.Sprintf("at least %d", l.Least)
	}
	return fmt.Sprintf("from %d to %d", l.Least, l.Most)
}

// CheckLimits returns an error if a flag's value is not within its limits.
func CheckLimits(c *cli.Context) error {
	has := Typed(c)
	for _, f := range c.Command.Flags {
		limits, kind := limitsOf(f)
		if limits == nil || !has(f.Names()[0]) {
			continue
		}
		name := f.Names()[0]
		text := fmt.Sprint(c.Value(name))
		switch {
		case limits.allow(kind, text):
		case kind == Text:
			return fmt.Errorf("--%s %.200q: use %s", name, text, limits.What)
		default:
			return fmt.Errorf("--%s %s: %s must be %s", name, text, limits.What, limits.between(kind))
		}
	}
	return nil
}
