package cmdline

import (
	"fmt"
	"regexp"
	"strconv"
	"time"

	"github.com/urfave/cli/v2"

	"halorun/internal/notice"
	"halorun/internal/option"
)

// Limits are the allowed values of a flag. The JSON schema of job files has the same limits.
type Limits option.Limits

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
	case l.Most == option.NoLimit:
		return fmt.Sprintf("at least %d", l.Least)
	}
	return fmt.Sprintf("from %d to %d", l.Least, l.Most)
}

// CheckLimits returns an error if a flag's value is not within its limits.
func CheckLimits(c *cli.Context) error {
	has := Typed(c)
	for _, f := range c.Command.Flags {
		name := f.Names()[0]
		if !has(name) {
			continue
		}
		d := describe(f)
		limits, kind := d.Limits, d.Kind
		text := fmt.Sprint(c.Value(name))
		switch {
		case limits == nil, limits.allow(kind, text):
		case kind == Text:
			return notice.Usage.Errorf(name, "--%s %.200q: use %s", name, text, limits.What)
		default:
			return notice.Usage.Errorf(name, "--%s %s: %s must be %s", name, text, limits.What, limits.between(kind))
		}
	}
	return nil
}
