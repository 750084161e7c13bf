// Package option names options in messages of packages that do not know how users set them: with a
// flag, a variable, a key in a file, or a field. These messages contain "option NAME" or "option
// NAME=VALUE". The package that shows the message replaces this by the name that the user knows.
package option

import (
	"fmt"
	"strconv"
)

// Error is an error in the value of an option.
type Error struct {
	Name string // such as "page"
	err  error
}

// Errorf returns an Error. Its text is "option NAME", directly followed by the formatted text.
func Errorf(name, format string, args ...any) error {
	return &Error{name, fmt.Errorf("option "+name+format, args...)}
}

func (e *Error) Error() string { return e.err.Error() }

func (e *Error) Unwrap() error { return e.err }

// ParseBool parses the value of an option that is true or false.
func ParseBool(name, value string) (bool, error) {
	b, err := strconv.ParseBool(value)
	if err != nil {
		err = Errorf(name, " %.20q: use true or false", value)
	}
	return b, err
}
