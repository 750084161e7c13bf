package harness

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"halorun/internal/testutil/testscene"
)

// Folder is a working folder with images in photos. Their index is called x.
type Folder struct {
	*testing.T
	Dir string
	Env []string
}

func NewFolder(t *testing.T, images int) Folder {
	l := Folder{T: t, Dir: t.TempDir()}
	for n := range images {
		l.Draw(fmt.Sprintf("photos/%d.ppm", n), n)
	}
	return l
}

func (l Folder) Check(err error) {
	l.Helper()
	if err != nil {
		l.Fatal(err)
	}
}

func (l Folder) Path(name string) string { return filepath.Join(l.Dir, name) }

func (l Folder) Write(name string, b []byte) {
	l.Check(os.MkdirAll(filepath.Dir(l.Path(name)), 0o777))
	l.Check(os.WriteFile(l.Path(name), b, 0o666))
}

func (l Folder) Draw(name string, n int) { l.Write(name, testscene.New(n%3, n).PPM()) }

func (l Folder) Read(name string) []byte {
	b, err := os.ReadFile(l.Path(name))
	l.Check(err)
	return b
}

// Run runs a command that must end with the given status, and returns its messages.
func (l Folder) Run(status int, line string) string {
	l.Helper()
	_, messages := l.Output(status, line)
	return messages
}

// Output is Run, but also returns stdout.
func (l Folder) Output(status int, line string) (stdout, messages string) {
	l.Helper()
	c, out := Command(l.T, strings.Fields(line)...), new(strings.Builder)
	c.Dir, c.Env = l.Dir, append(os.Environ(), "XDG_STATE_HOME="+l.Path("state"), "HALORUN_REPORT="+l.Path("report"))
	c.Env, c.Stdout = append(c.Env, l.Env...), out
	err := c.Run()
	if c.ProcessState.ExitCode() != status {
		l.Fatalf("%s: %v, want status %d", line, err, status)
	}
	return out.String(), fmt.Sprint(c.Stderr)
}
