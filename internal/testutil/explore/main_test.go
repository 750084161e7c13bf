package main

import (
	"bytes"
	"context"
	"io"
	"os"
	"os/exec"
	"regexp"
	"strings"
	"testing"
	"testing/fstest"
	"testing/synctest"
	"time"
)

// Within the time, each fuzz function of Halorun runs, and those that serve reaches get most of it.
func TestTimeIsDivided(t *testing.T) {
	t.Chdir("../../..")
	trials, err := listTrials(regexp.MustCompile(""))
	if err != nil {
		t.Fatal(err)
	}

	synctest.Test(t, func(t *testing.T) {
		fuzzed, spent := make(map[string]bool), make(map[bool]time.Duration)
		e := explorer{out: io.Discard, run: func(ctx context.Context, one trial) (string, error) {
			const compiling = 5 * time.Second
			select {
			case <-ctx.Done():
				return "", ctx.Err()
			case <-time.After(compiling + one.fuzzTime):
			}
			if one.method == fuzz {
				fuzzed[one.String()] = true
				spent[served.MatchString(one.folder)] += one.fuzzTime
			}
			return "", nil
		}}
		start := time.Now()
		e.explore(t.Context(), trials, time.Hour)

		if took := time.Since(start); took != time.Hour || len(e.failures) > 0 {
			t.Errorf("it took %v, with the failures %q", took, e.failures)
		}
		if len(fuzzed) < len(trials[fuzz]) || len(fuzzed) < 87 {
			t.Errorf("%d of %d fuzz functions ran", len(fuzzed), len(trials[fuzz]))
		}
		if spent[true] < 2*spent[false] {
			t.Errorf("%v went to what serve reaches, and %v to the rest", spent[true], spent[false])
		}
	})
}

const faultyTests = `package faulty
	import ("os"; "testing")
	func TestSound(t *testing.T) {}
	func TestSeed(t *testing.T) { if seed := os.Getenv("HALORUN_TEST_SEED"); seed == "77" { t.Error("the fault") } }
	func FuzzLength(f *testing.F) { f.Fuzz(func(t *testing.T, b []byte) { if len(b) > 3 { t.Error("the fault") } }) }
`

func TestPrintedCommandRepeatsFailure(t *testing.T) {
	t.Chdir(t.TempDir())
	module := fstest.MapFS{"go.mod": {Data: []byte("module faulty\ngo 1.27")}, "a_test.go": {Data: []byte(faultyTests)}}
	if err := os.CopyFS(".", module); err != nil {
		t.Fatal(err)
	}

	for _, faulty := range []trial{
		{method: seeds, folder: ".", tests: []string{"TestSound", "TestSeed"}, seed: 77},
		{method: fuzz, folder: ".", tests: []string{"FuzzLength"}, fuzzTime: 10 * time.Minute},
	} {
		e := explorer{out: t.Output(), run: goTest}
		if e.try(t.Context(), faulty) || len(e.failures) != 1 || strings.Contains(e.failures[0], "TestSound") {
			t.Fatalf("%s has the failures %q", faulty, e.failures)
		}
		if out, _ := exec.Command("sh", "-c", e.failures[0]).CombinedOutput(); !bytes.Contains(out, []byte("the fault")) {
			t.Errorf("%s prints %s", e.failures[0], out)
		}
	}
}
