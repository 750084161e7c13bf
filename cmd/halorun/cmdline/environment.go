package cmdline

import (
	"strings"

	"halorun/internal/option"

	"github.com/urfave/cli/v2"
)

// Variable returns the environment variable of a flag.
func Variable(flag string) string { return option.Variable(flag) }

// Environment sets flags that were not typed to the values of their environment variables. Empty
// variables are ignored. For a flag that can be repeated, each line of the variable is a value.
func Environment(c *cli.Context, lookup func(name string) string, wanted func(flag string) bool) (Origins, error) {
	origins, typed := Origins{}, Typed(c)
	for _, f := range Flags(c.Command) {
		variable := Variable(f.Name)
		value := lookup(variable)
		if value == "" || !wanted(f.Name) {
			continue
		}
		values := []string{value}
		if f.Kind == Lines {
			values = strings.FieldsFunc(value, func(r rune) bool { return r == '\n' })
		}
		if err := origins.Set(c, f, typed, variable, values); err != nil {
			return origins, err
		}
	}
	return origins, nil
}
