package ranks

import (
	"os"
	"runtime/debug"
	"testing"

	"halorun/internal/testutil/testsample"
)

// The reported memory and time are plausible: memory is larger than the stack and smaller than the
// host's, and time rises with work.
func TestOwnUsage(t *testing.T) {
	testsample.Slow(t)
	debug.FreeOSMemory() // or the block may reuse what earlier tests have left resident
	before := OwnUsage()
	if before.ResidentBytes < int64(os.Getpagesize()) || before.ResidentBytes > 1<<40 {
		t.Errorf("%d bytes are resident", before.ResidentBytes)
	}
	block := make([]byte, 64<<20)
	for u := before; u.CPUSeconds <= before.CPUSeconds; u = OwnUsage() {
		for i := range block {
			block[i]++
		}
	}
	if grown := OwnUsage().ResidentBytes - before.ResidentBytes; grown < 32<<20 {
		t.Errorf("%d bytes more are resident after 64 MiB were written", grown)
	}
	block[0]++
}
