package formats

import (
	"bytes"
	"slices"
)

// beginsWith returns a function that recognises a format by any of its first bytes.
func beginsWith(prefixes ...string) func([]byte) bool {
	return func(begin []byte) bool {
		return slices.ContainsFunc(prefixes, func(p string) bool { return hasPrefix(begin, p) })
	}
}

func hasPrefix(b []byte, prefix string) bool { return bytes.HasPrefix(b, []byte(prefix)) }
