// Package option declares options, for packages that do not know how users set them: with a flag, a
// variable, a key in a file, or a field. Messages name them as notice.Text says.
package option

import (
	"strconv"
	"strings"

	"halorun/internal/notice"
)

// Errorf returns an error in the value of an option. Its text is "option NAME", directly followed by
// the formatted text.
func Errorf(name, format string, args ...any) error {
	return notice.Usage.Errorf(name, "option "+name+format, args...)
}

// Blamed returns the name of the option whose value has caused an error, or "".
func Blamed(err error) string {
	if b := notice.BlameOf(err); b.Kind == notice.Usage {
		return b.Subject
	}
	return ""
}

// ParseBool parses the value of an option that is true or false.
func ParseBool(name, value string) (bool, error) {
	b, err := strconv.ParseBool(value)
	if err != nil {
		err = Errorf(name, " %.20q: use true or false", value)
	}
	return b, err
}

// Variable returns the environment variable of an option.
func Variable(name string) string {
	return "HALORUN_" + strings.ToUpper(strings.ReplaceAll(name, "-", "_"))
}
