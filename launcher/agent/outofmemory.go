package agent

import (
	"bytes"
	"slices"

	"halorun/internal/machine"
)

// outOfMemory has the first lines with which Go's runtime ends a process that may map no more memory.
var outOfMemory = []string{
	"runtime: out of memory", "fatal error: out of memory", "fatal error: runtime: out of memory",
	"fatal error: runtime: cannot allocate memory", "fatal error: failed to reserve",
}

// isOutOfAddresses reports whether a line of a rank's stderr says that it has reached the limit of 'ulimit -v'. The
// stacks of all goroutines follow, which help no user.
func isOutOfAddresses(line []byte) bool {
	return machine.HasAddressLimit() &&
		slices.ContainsFunc(outOfMemory, func(begin string) bool { return bytes.HasPrefix(line, []byte(begin)) })
}
