package main

import (
	"bytes"
	"strings"
	"testing"

	"halorun/cmd/tests/harness"
)

func TestViewRefuses(t *testing.T) {
	t.Parallel()
	const image = " ../../testdata/camera.png"
	for line, want := range map[string]int{
		"": exitUsage, "missing.tif": exitInput, "main.go": exitInput, "testdata": exitInput, "--page 2" + image: exitInput,
		"--bands 1,1" + image: exitUsage, "--page all" + image: exitUsage, "--listen 0.0.0.0:0" + image: exitUsage,
		image + " ../../testdata/coffee.png": exitInput, image + " missing.tif": exitInput,
	} {
		c := harness.Command(t, strings.Fields("view "+line)...)
		out, _ := c.Output()
		said := c.Stderr.(*bytes.Buffer).String()
		if c.ProcessState.ExitCode() != want || len(out) > 0 || strings.Count(said, "\n") != 1 {
			t.Errorf("view %s: %v, want %d; %q and %q", line, c.ProcessState, want, out, said)
		}
		if strings.Contains(said, "--stack z") != (line == "testdata") {
			t.Errorf("view %s: %q", line, said)
		}
	}
}
