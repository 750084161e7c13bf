package main

import (
	"fmt"
	"os"
	"testing"

	"halorun/internal/files"
	"halorun/internal/files/filestest"
)

func TestStdoutReportsAnErrorAtClose(t *testing.T) {
	defer func(f *os.File) { os.Stdout = f }(os.Stdout)
	os.Stdout = filestest.OnFullShare(t)
	out := newStdout(nil)
	if err := out.finish(); err != nil {
		t.Errorf("a command that prints nothing fails: %v", err)
	}
	fmt.Fprintln(out, "{}")
	if err := out.finish(); !files.IsFull(err) {
		t.Errorf("a command whose result is lost ends with %v", err)
	}
}
