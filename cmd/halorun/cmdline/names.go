package cmdline

import "github.com/urfave/cli/v2"

// named is a flag that remembers its names.
type named struct {
	cli.Flag
	names []string
}

func (f *named) Names() []string { return f.names }

// CacheNames returns f in a form that is quick to look up. The library asks all flags for their
// names in each look-up, and runs a regular expression for each answer.
//
// The result hides the library's optional interfaces, so f must not be required, have an action or
// be repeatable.
func CacheNames(f cli.Flag) cli.Flag { return &named{unwrap(f), f.Names()} }

func unwrap(f cli.Flag) cli.Flag {
	if n, ok := f.(*named); ok {
		return n.Flag
	}
	return f
}
