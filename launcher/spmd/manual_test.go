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
