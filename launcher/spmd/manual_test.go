package spmd

import (
	"bytes"
	"os"
	"regexp"
	"slices"
	"testing"
)

func TestFilterIsShortAndUsesOnlyThePromisedPackages(t *testing.T) {
	example, err := os.ReadFile("filter/main.go")
	if lines := bytes.Count(example, []byte("\n")); err != nil || lines > 170 {
		t.Errorf("the example has %d lines: %v", lines, err)
	}
	promised := []string{"comm", "kernels", "kernels/dtype", "hostfiles", "launcher/spmd"}
	for _, path := range regexp.MustCompile(`"halorun/(.*)"`).FindAllSubmatch(example, -1) {
		if !slices.Contains(promised, string(path[1])) {
			t.Errorf("the example imports %s", path[1])
		}
	}
}

func TestManualShowsTestedRequests(t *testing.T) {
	page, _ := os.ReadFile("../../docs/hosts/spmd.md")
	source, _ := os.ReadFile("../../comm/isend_test.go")
	_, example, found := bytes.Cut(source, []byte("the rest of this file.\n\n"))
	// The page indents it with spaces.
	words := func(text []byte) []byte { return bytes.Join(bytes.Fields(text), []byte(" ")) }
	if !found || !bytes.Contains(words(page), words(example)) {
		t.Error("copy the end of comm/isend_test.go to docs/hosts/spmd.md")
	}
}
