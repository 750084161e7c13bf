package ledger

import (
	"os"
	"os/exec"
	"os/signal"
	"testing"

	"golang.org/x/sys/unix"
)

// limited is the environment variable that ownProcess sets for its process.
const limited = "HALORUN_LEDGER_TEST_LIMITED"

// ownProcess runs the test again in a separate process, and returns true only there. In the
// original process, a limit on file sizes would also apply to the file in which go test records
// what tests read.
func ownProcess(t *testing.T) bool {
	t.Helper()
	if os.Getenv(limited) != "" {
		return true
	}
	cmd := exec.Command(os.Args[0], "-test.run", "^"+t.Name()+"$", "-test.v")
	cmd.Env = append(os.Environ(), limited+"=1")
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Errorf("%v\n%s", err, out)
	}
	return false
}

// limitFiles limits the size of every file that this process writes from now on to n bytes.
func limitFiles(t *testing.T, n uint64) {
	t.Helper()
	var limit unix.Rlimit
	if err := unix.Getrlimit(unix.RLIMIT_FSIZE, &limit); err != nil {
		t.Fatal(err)
	}
	signal.Ignore(unix.SIGXFSZ) // a write returns EFBIG instead
	limit.Cur = n
	if err := unix.Setrlimit(unix.RLIMIT_FSIZE, &limit); err != nil {
		t.Fatal(err)
	}
}
