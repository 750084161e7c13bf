package worker

import (
	"os"
	"path/filepath"
	"testing"
)

func TestFindInterpreter(t *testing.T) {
	withColon := filepath.Join(t.TempDir(), "a:sh")
	if err := os.WriteFile(withColon, nil, 0o755); err != nil {
		t.Fatal(err)
	}
	for choices, want := range map[string]string{
		withColon: withColon, "/bin/sh:sh": "/bin/sh", "/missing/python:sh:/bin/sh": "sh", "/missing/a:/missing/b": "",
	} {
		got, err := findInterpreter(choices)
		if got != want || (err == nil) != (want != "") {
			t.Errorf("%s: got %q, %v; want %q", choices, got, err, want)
		}
	}
}
