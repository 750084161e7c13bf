package spmd

import (
	"bytes"
	"os"
	"testing"
)

func TestManualShowsTheExample(t *testing.T) {
	page, _ := os.ReadFile("../../docs/hosts/spmd.md")
	example, err := os.ReadFile("heat/main.go")
	if err != nil || !bytes.Contains(page, example) {
		t.Errorf("copy heat/main.go to docs/hosts/spmd.md: %v", err)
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
