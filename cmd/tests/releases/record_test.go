package releases

import (
	"errors"
	"flag"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"
)

var checkout = flag.String("record", "", "record the release that is built in this checkout")

// TestRecord adds a release to testdata, for 'make record-release'.
func TestRecord(t *testing.T) {
	if *checkout == "" {
		t.Skip("only 'make record-release' runs it") // because it writes to testdata
	}
	commit, err := exec.Command("git", "-C", *checkout, "rev-parse", "HEAD").Output()
	if err != nil {
		t.Fatal(err)
	}
	suffix := fmt.Sprintf("-%.7s", commit)
	if slices.ContainsFunc(releases(), func(r release) bool { return strings.HasSuffix(string(r), suffix) }) {
		t.Fatalf("%.7s is recorded already", commit)
	}
	w := newWorkspace(t, release(fmt.Sprintf("%02d%s", len(releases())+1, suffix)))
	w.program = *checkout + "/bin/halorun"

	found := w.leaveAll()
	archive := w.pack()

	if !t.Failed() {
		w.Check(os.WriteFile(w.archive(), archive, 0o666))
		w.Check(os.WriteFile(w.table(), w.news(found), 0o666))
	}
}

// leaveAll fills the folder, and returns the facts of the results.
func (w workspace) leaveAll() facts {
	w.writeInputs()
	w.Check(errors.Join(os.Mkdir(w.Path("kept"), 0o777), os.Mkdir(w.Path("halted"), 0o777)))

	found := facts{}
	w.eachSample(func(w workspace, s sample) {
		w.must(s.into("kept") + " --no-history -n 2")
		maps.Copy(found, w.result("kept", s.output))
		if s.fault != "" {
			w.halt(s.into("halted"), s.fault)
		}
	})
	for _, s := range states {
		if s.since <= w.number() {
			w.subtest(s.name, s.leave)
		}
	}
	return found
}

// halt leaves a job unfinished.
func (w workspace) halt(line, fault string) {
	w.Helper()
	line += " -n 2 --threads 1 --checkpoint all --max-restarts 0 --inject " + fault
	if w.number() > 1 {
		line += " --inject slow:at=compute" // gives the records time to reach the disk
	}
	status, _, stderr := w.try(line)
	if status == 0 || status == 2 {
		w.Errorf("%s: status %d: %s", line, status, stderr)
	}
}

// news returns the table of the facts that no earlier release has.
func (w workspace) news(found facts) (table []byte) {
	for _, r := range releases() {
		for key, value := range w.promised(r) {
			if found[key] == value {
				delete(found, key)
			}
		}
	}
	for _, key := range slices.Sorted(maps.Keys(found)) {
		table = fmt.Appendln(table, strings.TrimSuffix(key+"\t"+found[key], "\t"))
	}
	return table
}
