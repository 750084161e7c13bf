package main

import (
	"os"
	"regexp"
	"strings"
	"testing"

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
func (l indexLab) stopCode(flags string) (id, line string) {
	l.Helper()
	testsample.Need(l, "python:numpy")
	l.write("in.pgm", []byte("P5 1 4 255\n\x00\x00\x00\x01"))
	l.write("m.py", []byte(stoppingCode))
	l.write("stop", nil)
	line = "run -n 1 --checkpoint all --python /usr/bin/python3 " + flags + " in.pgm out.pgm python:file=@m.py,block=1,type=uint8,bands=1"
	l.run(1, line)
	l.check(os.Remove(l.path("stop")))
	l.write("calls", nil)
	return string(regexp.MustCompile(`"job": *"(\w+)"`).FindSubmatch(l.read("report"))[1]), line
}

func (l indexLab) wantCalls(n int) {
	l.Helper()
	if got := len(l.read("calls")); got != n {
		l.Errorf("%d calls, want %d", got, n)
	}
	l.write("calls", nil)
}

// resumeSharedCode checks that resume refuses a job with code, and that the command in its message continues the job.
func (l indexLab) resumeSharedCode(root string) {
	id, _ := l.stopCode("--checkpoint-dir " + root)
	message := l.run(2, "resume --checkpoint-dir "+root+" "+id)
	l.wantCalls(0)
	l.run(0, message[strings.Index(message, "run --resume"):])
	l.wantCalls(1)
}

func TestResumeSharedCode(t *testing.T) {
	t.Parallel()
	newIndexLab(t, 0).resumeSharedCode("shared")
}

// TestResumeChangedCode checks that a job depends on the content of its Python file, but not on its timeout.
func TestResumeChangedCode(t *testing.T) {
	t.Parallel()
	l := newIndexLab(t, 0)
	id, line := l.stopCode("")
	l.write("m.py", []byte(stoppingCode+"\n"))
	for _, message := range []string{l.run(2, "resume "+id), l.run(0, line+" --resume")} {
		if !strings.Contains(message, "m.py") || !strings.Contains(message, id) {
			t.Errorf("the message lacks the file or the job: %s", message)
		}
	}
	l.wantCalls(4)
	l.write("m.py", []byte(stoppingCode))
	l.run(0, line+",timeout=99 --resume")
	l.wantCalls(1)
}
