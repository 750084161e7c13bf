//go:build services

package packages

import (
	"cmp"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"halorun/cmd/tests/harness"
	"halorun/internal/testutil/testsample"
)

// standIns replace the programs that would change this machine. They check the files that they get.
var standIns = map[string]string{
	"sudo":   `DESTDIR="$HOME/root" exec "$@"`,
	"apt":    `test $# = 2 && dpkg-deb --extract "$2" "$HOME/deb" && test -x "$HOME/deb/usr/bin/halorun"`,
	"dnf":    `test $# = 2 && test "$(od -An -N4 -tx1 "$2")" = ' ed ab ee db'`, // the mark of RPM
	"docker": `test "$1" != load || tar -tf "$3" index.json`,
	"pip":    `"$PYTHON" -m pip "$@" --no-index --no-deps --target "$HOME/site" && test -x "$HOME/site/bin/halorun"`,
}

// commandsUnder returns the indented lines under a heading, without the remarks beside them.
func commandsUnder(page, heading string) (commands []string) {
	_, section, _ := strings.Cut(page, "\n## "+heading+"\n")
	section, _, _ = strings.Cut(section, "\n## ")
	for _, found := range regexp.MustCompile(`(?m)^    (\S+(?: \S+)*)`).FindAllStringSubmatch(section, -1) {
		commands = append(commands, found[1])
	}
	return commands
}

// The commands of docs/packages.md work as they stand, and write nothing into the clone but bin.
func TestServiceManual(t *testing.T) {
	testsample.Need(t, "make", "dpkg-deb")
	t.Parallel()
	page, err := os.ReadFile(filepath.Join(harness.Root, "docs/packages.md"))
	if err != nil {
		t.Fatal(err)
	}
	home, clone := t.TempDir(), t.TempDir()
	for name, script := range standIns {
		harness.WriteProgram(t, filepath.Join(home, name), []byte("#!/bin/sh\n"+script+"\n"))
	}
	shell := func(command string) string {
		t.Helper()
		// Go keeps its caches, but make gets no variables from the make that runs this test.
		c := exec.CommandContext(t.Context(), "sh", "-ec", `
			export GOENV="$(go env GOENV)" GOCACHE="$(go env GOCACHE)" GOPATH="$(go env GOPATH)"
			export HOME="$1" PATH="$1:$1/.local/bin:$PATH"
			unset MAKEFLAGS MAKELEVEL GOFLAGS
			`+command, "sh", home)
		c.Dir = clone
		c.Env = append(c.Environ(), "SOURCE="+harness.Root, "PYTHON="+cmp.Or(os.Getenv("HALORUN_TEST_JUPYTER_PYTHON"), "python3"))
		out, err := c.CombinedOutput()
		if err != nil {
			t.Fatalf("%s: %v\n%s", command, err, out)
		}
		return string(out)
	}

	shell(`(cd "$SOURCE" && tar -c --exclude=./bin --exclude=./.git .) | tar -x`)
	const listFiles = "find . -path ./bin -prune -o -print | sort"
	before := shell(listFiles)
	for _, heading := range []string{"From source", "Wheels", ".deb and .rpm", "Container image"} {
		commands := commandsUnder(string(page), heading)
		if len(commands) < 2 {
			t.Fatalf("the section %q has the commands %q", heading, commands)
		}
		for _, command := range commands {
			shell(command)
		}
	}

	for name := range strings.Lines(shell(listFiles)) {
		if !strings.Contains(before, name) {
			t.Errorf("the clone has a new file: %.200s", name)
		}
	}
}
