package stores

import (
	"os"
	"regexp"
	"strings"
	"testing"

	"halorun/cmd/tests/harness"
	"halorun/internal/testutil/testsample"
)

// stoppingCode counts its calls in a file, and fails in the last row of blocks while the file stop exists.
const stoppingCode = `import os
def f(block):
    if block[0, 0] and os.path.exists("stop"):
        raise ValueError()
    with open("calls", "a") as calls:
        calls.write("x")
    return block
`

// stopCode starts a job on four rows of blocks that fails in the last one. It returns the job's ID.
func stopCode(l harness.Folder, flags string) (id, line string) {
	l.Helper()
	testsample.Need(l.T, "python:numpy")
	l.Write("in.pgm", []byte("P5 1 4 255\n\x00\x00\x00\x01"))
	l.Write("m.py", []byte(stoppingCode))
	l.Write("stop", nil)
	line = "run -n 1 --checkpoint all --python /usr/bin/python3 " + flags + " in.pgm out.pgm python:file=@m.py,block=1,type=uint8,bands=1"
	l.Run(1, line)
	l.Check(os.Remove(l.Path("stop")))
	l.Write("calls", nil)
	return string(regexp.MustCompile(`"job": *"(\w+)"`).FindSubmatch(l.Read("report"))[1]), line
}

func wantCalls(l harness.Folder, n int) {
	l.Helper()
	if got := len(l.Read("calls")); got != n {
		l.Errorf("%d calls, want %d", got, n)
	}
	l.Write("calls", nil)
}

// resumeSharedCode checks that resume refuses a job with code, and that the command in its message continues the job.
func resumeSharedCode(l harness.Folder, root string) {
	id, _ := stopCode(l, "--checkpoint-dir "+root)
	message := l.Run(2, "resume --checkpoint-dir "+root+" "+id)
	wantCalls(l, 0)
	l.Run(0, message[strings.Index(message, "convert --resume"):])
	wantCalls(l, 1)
}

func TestResumeSharedCode(t *testing.T) {
	t.Parallel()
	resumeSharedCode(harness.NewFolder(t, 0), "shared")
}

// TestResumeChangedCode checks that a job depends on the content of its Python file, but not on its timeout.
func TestResumeChangedCode(t *testing.T) {
	t.Parallel()
	l := harness.NewFolder(t, 0)
	id, line := stopCode(l, "")
	l.Write("m.py", []byte(stoppingCode+"\n"))
	for _, message := range []string{l.Run(2, "resume "+id), l.Run(0, line+" --resume")} {
		if !strings.Contains(message, "m.py") || !strings.Contains(message, id) {
			t.Errorf("the message lacks the file or the job: %s", message)
		}
	}
	wantCalls(l, 4)
	l.Write("m.py", []byte(stoppingCode))
	l.Run(0, line+",timeout=99 --resume")
	wantCalls(l, 1)
}
