package main

import (
	"bytes"
	"encoding/json"
	"maps"
	"strings"
	"testing"

	"halorun/internal/testutil/testsample"
)

func TestSummarize(t *testing.T) {
	for name, c := range map[string]struct {
		events [][3]string // action, test, output
		counts map[string]int
		prints string
	}{
		"a test passes quietly": {
			events: [][3]string{{"output", "TestA", "seed\n"}, {"pass", "TestA/1"}, {"pass", "TestA"}, {"pass"}},
			counts: map[string]int{"pass": 1}, prints: "ok  \tp\t0.000s\n",
		},
		"a subtest fails": {
			events: [][3]string{
				{"output", "TestA", "seed\n"}, {"output", "TestA/1", "wrong\n"}, {"output", "TestA/2", "right\n"},
				{"fail", "TestA/1"}, {"pass", "TestA/2"}, {"fail", "TestA"}, {"fail"},
			},
			counts: map[string]int{"fail": 1}, prints: "wrong\nseed\n",
		},
		"a test crashes": {
			events: [][3]string{{"output", "TestA", "panic\n"}, {"output", "", "FAIL\n"}, {"fail"}},
			counts: map[string]int{"fail": 1}, prints: "panic\nFAIL\n",
		},
		"a test hangs": {
			events: [][3]string{{"run", "TestA"}, {"pause", "TestA"}, {"run", "TestB"}, {"pass", "TestB"}, {"run", "TestC"}, {"fail"}},
			counts: map[string]int{"pass": 1, "fail": 1}, prints: "FAIL\tp\tTestC did not end\n",
		},
		"a package does not compile": {
			events: [][3]string{{"build-output", "", "undefined\n"}, {"build-fail"}, {"fail"}},
			counts: map[string]int{"fail": 1}, prints: "undefined\n",
		},
		"a user cannot run a test": {
			events: [][3]string{{"output", "TestA", "a.go:1: " + testsample.SkipMark + "not root\n"}, {"skip", "TestA"}, {"skip", "TestB"}},
			counts: map[string]int{"skip": 2}, prints: "skip\tp\tTestA: not root\n",
		},
		"a package has no tests": {events: [][3]string{{"output", "", "?\n"}, {"skip"}}},
	} {
		var events bytes.Buffer
		for _, e := range append([][3]string{{"start"}}, c.events...) {
			line, _ := json.Marshal(event{Action: e[0], Package: "p", Test: e[1], Output: e[2]})
			events.Write(line)
		}

		var printed strings.Builder
		counts, err := summarize(&printed, &events, nil)
		if err != nil {
			t.Fatal(err)
		}
		if !maps.Equal(counts, c.counts) {
			t.Errorf("%s: counts %v, want %v", name, counts, c.counts)
		}
		if printed.String() != c.prints {
			t.Errorf("%s: printed %q, want %q", name, printed.String(), c.prints)
		}
	}
}

func TestLawsMustRun(t *testing.T) {
	required := lawsIn("  go test ./ranks -run 'Deaths|TestSame'\n  go test ./x -run TestLaws\n")
	for _, c := range []struct {
		folder, test, why string
		failures          int
	}{
		{"ranks", "TestDeaths", "needs vips", 1}, {"ranks", "TestLaws/3", testsample.SlowMark, 1},
		{"comm", "TestOther", "needs vips", 1}, {"comm", "TestOther", testsample.SlowMark, 0},
		{"ranks", "TestSame", testsample.PeerMark, 0}, {"kernels", "TestOther", "needs vips", 0},
		{"cmd/halorun", "TestSame", testsample.SlowMark, 1}, {"cmd/halorun", "TestSame", "needs vips", 0},
	} {
		var events bytes.Buffer
		for _, action := range []string{"start", "output", "skip"} {
			line, _ := json.Marshal(event{Action: action, Package: "halorun/" + c.folder, Test: c.test, Output: c.why})
			events.Write(line)
		}
		if counts, err := summarize(new(strings.Builder), &events, required); err != nil || counts["fail"] != c.failures {
			t.Errorf("%+v: %v, %v", c, counts, err)
		}
	}
}
