package main

import (
	"bytes"
	"crypto/sha256"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"halorun/cmd/tests/harness"
)

// TestPinnedWebP adds to job's TestPinnedOutputs the format that needs halorun-codec.
func TestPinnedWebP(t *testing.T) {
	t.Parallel()
	program := harness.Built(t)
	in, file := filepath.Join(harness.Root, "testdata/coffee.png"), filepath.Join(t.TempDir(), "out.webp")
	for _, c := range []struct {
		flags     []string
		out, want string
	}{
		{[]string{"-n", "1", "--quality", "95"}, file, "e1d4d1d7bf9595bb"},
		{[]string{"-n", "2", "--compression", "lossless"}, "-", "1dcf0d5e8c266f7d"},
	} {
		run := exec.Command(program, append(append([]string{"run", "--format", "webp"}, c.flags...), in, c.out, "invert")...)
		var said bytes.Buffer
		run.Stderr = &said
		written, err := run.Output()
		if err == nil && c.out == file {
			written, err = os.ReadFile(file)
		}
		if got := fmt.Sprintf("%.16s", fmt.Sprintf("%x", sha256.Sum256(written))); err != nil || got != c.want {
			t.Errorf("%v: checksum %s, want %s; %v: %s", c.flags, got, c.want, err, &said)
		}
	}
}
