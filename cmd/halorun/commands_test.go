package main

import (
	"bytes"
	"debug/buildinfo"
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"halorun/cmd/halorun/cmdline"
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
	out, err := halorun(t, "man").Output()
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

// 'make install' needs Go only if the build is missing or stale, and then says so in one line.
func TestInstallWithoutGo(t *testing.T) {
	dir := t.TempDir()
	shell := func(command string) (string, error) {
		cmd := exec.Command("sh", "-ec", command)
		cmd.Dir, cmd.Env = dir, []string{"PATH=" + os.Getenv("PATH"), "SOURCE=" + sourceDir}
		out, err := cmd.CombinedOutput()
		return string(out), err
	}
	const checkout = `for f in Makefile LICENSE packaging; do cp -r "$SOURCE"/../../$f .; done; cp /bin/true packaging/notices
		mkdir -p bench cmd internal/version; touch bench/targets.mk go.mod go.sum internal/version/version.go
		echo 'test $1 = env || cp /bin/true $5' > compiler; chmod +x compiler`
	const build = "make build GO=./compiler;"
	for _, step := range []struct {
		command string
		current bool
	}{
		{checkout, false}, {build, true}, {"touch edges.png cmd/a_test.go", true}, {"echo new > cmd/page.js", false},
		{"make install GO=./compiler DESTDIR=root", true}, {"rm cmd/page.js", false}, {build + "rm bin/halorun-codec", false},
	} {
		if out, err := shell(step.command); err != nil {
			t.Fatalf("%s: %v: %s", step.command, err, out)
		}
		out, err := shell("make -s install GO=missing-go DESTDIR=root")
		refused := err != nil && strings.Count(out, "\n") == 1 && strings.Contains(out, "make build")
		if step.current && (err != nil || out != "") || !step.current && !refused {
			t.Errorf("after %s: %v: %s", step.command, err, out)
		}
	}
}

// 'make install' installs all files in the right places.
func TestInstall(t *testing.T) {
	program, err := builtProgram()
	if err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	cmd := exec.Command("make", "-C", "../..", "-s", "-o", "build", "install", "DESTDIR="+dir, "PREFIX=/usr", "BIN="+program)
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	for name, holds := range map[string]string{
		"bin/halorun": "\x7fELF", "share/man/man1/halorun.1": ".TH HALORUN 1", "share/bash-completion/completions/halorun": "complete -o default -F _halorun halorun",
		"share/zsh/site-functions/_halorun": "#compdef halorun", "share/fish/vendor_completions.d/halorun.fish": "complete -c halorun",
		"share/halorun/azure/azure-machines": "az vmss scale", "share/doc/halorun/THIRD-PARTY-NOTICES": "strukturag/libde265 v",
	} {
		b, err := os.ReadFile(filepath.Join(dir, "usr", name))
		if err != nil || !strings.Contains(string(b), holds) {
			t.Errorf("%s: %v", name, err)
		}
	}
	notices, _ := os.ReadFile(program + ".notices")
	for _, library := range regexp.MustCompile(`(?m)^Contains: \S+/(\S+)`).FindAllStringSubmatch(string(notices), -1) {
		if !strings.Contains(string(notices), "LICENSE."+library[1]+"\n") {
			t.Errorf("the notices lack the licence of %s; add it to packaging/licences", library[1])
		}
	}
	for _, suffix := range []string{"", "-rank", "-codec"} {
		info, err := buildinfo.ReadFile(program + suffix)
		if err != nil {
			t.Fatal(err)
		}
		for _, m := range info.Deps {
			if !strings.Contains(string(notices), m.Path+"@"+m.Version) {
				t.Errorf("the notices lack %s", m.Path)
			}
		}
	}
}
