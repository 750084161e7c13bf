package main

import (
	"bytes"
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"halorun/cmd/halorun/cmdline"
	"halorun/cmd/tests/harness"
	"halorun/internal/testutil/testsample"
)

// noTables are the commands without --json, and why they need none.
var noTables = map[string]string{
	"resume":        "prints nothing",
	"serve":         "prints only messages",
	"view":          "prints only an address",
	"join":          "prints only messages",
	"hosts add":     "prints nothing",
	"hosts remove":  "prints nothing",
	"schema":        "prints JSON anyway",
	"bench figures": "prints JSON anyway",
	"completion":    "prints a script",
	"man":           "prints a page",
}

// Every command that prints a table can also print it as JSON.
func TestJSON(t *testing.T) {
	t.Chdir(t.TempDir())
	t.Setenv("XDG_STATE_HOME", t.TempDir())
	if err := os.WriteFile("in.ppm", []byte("P6 2 2 255\n123456789012"), 0o666); err != nil {
		t.Fatal(err)
	}
	if err := os.Mkdir("pictures", 0o777); err != nil {
		t.Fatal(err)
	}
	if err := os.Link("in.ppm", "pictures/in.ppm"); err != nil {
		t.Fatal(err)
	}
	// Arguments that make a command print its table. Commands that are not listed need more than
	// this machine; for them, the test only checks that --json exists.
	lines := map[string][]string{
		"run": {"run --dry-run in.ppm out.ppm gray", "run --dry-run pictures out gray"}, "jobs": {"jobs"}, "ops": {"ops"}, "info": {"info in.ppm"},
		"hosts show": {"hosts show"}, "jobs prune": {"jobs prune --keep 9"}, "bench kernels": {"bench kernels --size 8x8 --op gray --repeat 1"},
	}
	for path, c := range cmdline.Commands(newApp()) {
		if !cmdline.Runs(c) || noTables[path] != "" {
			continue
		}
		if !slices.ContainsFunc(cmdline.Flags(c), func(f cmdline.Flag) bool { return f.Name == "json" }) {
			t.Errorf("halorun %s needs --json, or a reason in noTables", path)
		}
		for _, line := range lines[path] {
			app := newApp()
			var out bytes.Buffer
			app.Writer = &out
			if err := app.Run(flagsFirst(app, append(strings.Fields("halorun "+line), "--json"))); err != nil || !json.Valid(out.Bytes()) {
				t.Errorf("%s: %v: %s", line, err, out.Bytes())
			}
		}
	}
}

// The man page has all commands and flags, and mandoc reports no problems in it.
func TestMan(t *testing.T) {
	testsample.Need(t, "mandoc")
	page := filepath.Join(t.TempDir(), "halorun.1")
	out, err := harness.Command(t, "man").Output()
	if err == nil {
		err = os.WriteFile(page, out, 0o666)
	}
	if err != nil {
		t.Fatal(err)
	}
	for _, lint := range [][]string{{"mandoc", "-Tlint", "-Wwarning", page}, {"mandoc", "-Tutf8", page}} {
		said, err := exec.Command(lint[0], lint[1:]...).CombinedOutput()
		if err != nil {
			t.Errorf("%v: %v: %s", lint, err, said)
		}
		if lint[1] != "-Tutf8" {
			continue
		}
		text := plainText(string(said))
		for path, c := range cmdline.Commands(newApp()) {
			if cmdline.Runs(c) && !strings.Contains(text, "halorun "+path) {
				t.Errorf("%s is missing", path)
			}
			for _, f := range cmdline.Flags(c) {
				if !strings.Contains(text, dashed(f.Name)) {
					t.Errorf("%s %s is missing", path, dashed(f.Name))
				}
			}
		}
		for _, row := range exitStatuses() {
			if !strings.Contains(text, row.What) {
				t.Errorf("exit status %s is missing", row.What)
			}
		}
	}
}

// plainText removes bold and underline marks: a letter, a backspace, and the letter again.
func plainText(s string) string {
	var plain []rune
	for _, r := range s {
		if r == '\b' {
			plain = plain[:len(plain)-1]
			continue
		}
		plain = append(plain, r)
	}
	return string(plain)
}
