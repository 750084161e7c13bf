package member

import (
	"os"
	"path/filepath"
	"strings"
	"sync"

	"golang.org/x/sys/unix"

	"halorun/internal/platform"
	"halorun/internal/version"
)

// Program returns the path of the program for agents and ranks: the small one that make puts next
// to this program, or "" for this program. The file stays open, so that an upgrade during a job has
// no effect.
var Program = sync.OnceValue(func() string { return findRankProgram(platform.Executable()) })

// findRankProgram returns the path of the small program for agents and ranks that lies beside the halorun at
// executable, or "" if none can be used.
func findRankProgram(executable string) string {
	dir, name := filepath.Split(executable)
	// The name may end in -linux-amd64, for example.
	path := dir + "halorun-rank" + strings.TrimPrefix(name, "halorun")
	if unix.Access(path, unix.X_OK) != nil { // missing, or copied without its mode
		return ""
	}
	f, err := os.Open(path)
	if err != nil {
		return ""
	}
	defer f.Close()
	if !version.IsThis(f) {
		return ""
	}
	return platform.Pin(f)
}
