// Testrun runs 'go test' with its arguments. It prints a line for each package, the output of the tests
// that fail, and at the end which tests did not end, and how many tests passed, failed and were skipped.
//
//	testrun TEXT [ARGUMENT...]
//
// TEXT is appended to the summary. In 'make test', a test of the core fails if it skips without a good reason.
package main

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log"
	"maps"
	"os"
	"os/exec"
	"runtime"
	"slices"
	"strings"

	"halorun/internal/testutil/testsample"
)

func main() {
	log.SetFlags(0)
	if len(os.Args) < 2 {
		log.Fatal("usage: testrun TEXT [ARGUMENT OF GO TEST...]")
	}
	var required laws
	if testsample.Quick() {
		page, err := os.ReadFile(lawsPage)
		if required = lawsIn(string(page)); required == nil {
			log.Fatalf("%s names no laws: %v", lawsPage, err)
		}
	}
	cmd := exec.Command("go", append([]string{"test", "-json"}, os.Args[2:]...)...)
	cmd.Stderr = os.Stderr
	if runtime.GOOS == "darwin" { // its TMPDIR is too long for sockets, and has a symbolic link
		cmd.Env = append(os.Environ(), "TMPDIR=/private/tmp")
	}
	events, err := cmd.StdoutPipe()
	if err = cmp.Or(err, cmd.Start()); err != nil {
		log.Fatal(err)
	}

	counts, err := summarize(os.Stdout, events, required)
	if err != nil {
		log.Fatal(err)
	}
	err = cmd.Wait()
	fmt.Printf("%d passed, %d failed, %d skipped%s\n", counts["pass"], counts["fail"], counts["skip"], os.Args[1])
	if err != nil || counts["fail"] > 0 {
		os.Exit(1)
	}
}

// event is a line of 'go test -json'; see 'go doc test2json'.
type event struct {
	Action, Package, Test, Output string
	Elapsed                       float64
}

// summarize prints what a user needs of the events. It counts the tests, without their subtests, by
// their last action. A package that fails outside its tests counts as one failed test.
func summarize(to io.Writer, events io.Reader, required laws) (counts map[string]int, err error) {
	counts = make(map[string]int)
	outputs := make(map[string]map[string][]byte) // by package and running test
	hasFailedTest := make(map[string]bool)
	running := make(map[string]bool) // by package and test, with a tab between them

	for decoder := json.NewDecoder(events); ; {
		var e event
		if err := decoder.Decode(&e); errors.Is(err, io.EOF) {
			for _, test := range slices.Sorted(maps.Keys(running)) {
				fmt.Fprintf(to, "FAIL\t%s did not end\n", test)
			}
			return counts, nil
		} else if err != nil {
			return nil, err
		}
		output := outputs[e.Package]
		ended := slices.Contains([]string{"pass", "fail", "skip"}, e.Action)

		switch {
		case e.Action == "build-output":
			fmt.Fprint(to, e.Output)
		case e.Action == "start":
			outputs[e.Package] = make(map[string][]byte)
		case e.Action == "run", e.Action == "cont":
			running[e.Package+"\t"+e.Test] = true
		case e.Action == "pause":
			delete(running, e.Package+"\t"+e.Test)
		case e.Action == "output" && !strings.HasPrefix(e.Output, "=== "):
			output[e.Test] = append(output[e.Test], e.Output...)
		case ended && e.Test != "":
			if e.Action == "skip" && required.forbidSkip(e, string(output[e.Test])) {
				fmt.Fprintf(to, "%sFAIL\t%s\t%s must run with Go alone; see %s\n", output[e.Test], e.Package, e.Test, lawsPage)
				counts["fail"]++
			}
			printTest(to, e, string(output[e.Test]))
			delete(output, e.Test)
			delete(running, e.Package+"\t"+e.Test)
			if !strings.Contains(e.Test, "/") {
				counts[e.Action]++
				hasFailedTest[e.Package] = hasFailedTest[e.Package] || e.Action == "fail"
			}
		case e.Action == "pass":
			fmt.Fprintf(to, "ok  \t%s\t%.3fs\n", e.Package, e.Elapsed)
		case e.Action == "fail":
			// After a crash or a timeout, tests are still running. The package's own output comes last.
			for _, test := range slices.Backward(slices.Sorted(maps.Keys(output))) {
				fmt.Fprintf(to, "%s", output[test])
			}
			if !hasFailedTest[e.Package] {
				counts["fail"]++
			}
		}
	}
}

// printTest prints why a test has failed, why this machine or user cannot run it, or its own summary.
func printTest(to io.Writer, e event, output string) {
	if e.Action == "fail" {
		fmt.Fprint(to, output)
	} else if _, rest, found := strings.Cut(output, testsample.SkipMark); found {
		why, _, _ := strings.Cut(rest, "\n")
		fmt.Fprintf(to, "skip\t%s\t%s: %s\n", e.Package, e.Test, why)
	} else if _, shown, found := strings.Cut(output, testsample.ShowMark); found {
		shown, _, _ = strings.Cut(shown, "--- PASS")
		fmt.Fprintf(to, "    \t%s\t%s", e.Package, shown)
	}
}
