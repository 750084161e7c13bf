package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"halorun/cmd/tests/harness"
	"halorun/internal/testutil/testsample"
)

// TestCodec converts a folder with a HEIC, an AVIF and a WebP, also with another "host", which is this
// machine behind a program that takes the place of ssh. That host gets halorun-codec only for such
// images.
func TestCodec(t *testing.T) {
	testsample.Slow(t)
	t.Parallel()
	program := harness.Built(t)
	dir := t.TempDir()
	ssh, cache := filepath.Join(dir, "ssh"), filepath.Join(dir, "cache")
	script := "#!/bin/sh\nfor last; do :; done\nXDG_CACHE_HOME=" + cache + " exec sh -c \"$last\"\n"
	harness.WriteProgram(t, ssh, []byte(script))
	files := map[string]string{
		"in/a.heic": "../halorun-codec/testdata/turned.heic", "in/b.avif": "../halorun-codec/testdata/alpha.avif",
		"in/c.webp": "../../internal/raster/testdata/pictures/lossy.webp", "plain/a.png": "../halorun-codec/testdata/picture.png",
	}
	for name, source := range files {
		b, err := os.ReadFile(filepath.Join(harness.Root, "cmd/halorun", source))
		path := filepath.Join(dir, name)
		if err == nil {
			err = os.MkdirAll(filepath.Dir(path), 0o777)
		}
		if err == nil {
			err = os.WriteFile(path, b, 0o666)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	run := func(program string, args ...string) (said string, err error) {
		c := exec.Command(program, append([]string{"run", "-n", "2"}, args...)...)
		c.Dir = dir
		out, err := c.CombinedOutput()
		return string(out), err
	}
	remote := []string{"--ssh", ssh, "--hostfile", "hosts"}
	if err := os.WriteFile(filepath.Join(dir, "hosts"), []byte("localhost port=2222 slots=2\n"), 0o666); err != nil {
		t.Fatal(err)
	}
	sent := func() int {
		found, _ := filepath.Glob(filepath.Join(cache, "halorun/*/halorun-codec"))
		return len(found)
	}
	for _, args := range [][]string{{"in", "here", "invert"}, slices.Concat(remote, []string{"plain", "none", "invert"}), slices.Concat(remote, []string{"in", "there", "invert"})} {
		if said, err := run(program, args...); err != nil {
			t.Fatalf("%v: %v: %s", args, err, said)
		}
		if out := args[len(args)-2]; sent() != map[string]int{"there": 1}[out] {
			t.Errorf("%s: halorun-codec was sent to %d hosts", out, sent())
		}
	}
	for _, name := range []string{"a.jpg", "b.jpg", "c.webp"} {
		here, err := os.ReadFile(filepath.Join(dir, "here", name))
		if err != nil {
			t.Fatal(err)
		}
		if there, err := os.ReadFile(filepath.Join(dir, "there", name)); err != nil || string(here) != string(there) {
			t.Errorf("%s has other bytes on another host: %v", name, err)
		}
	}

	// Without halorun-codec, the message says how to get it.
	inProcess := filepath.Join(dir, "halorun")
	harness.ShareProgram(t, program, inProcess)
	for _, args := range [][]string{{"in/a.heic", "x.png", "invert"}, {"plain/a.png", "x.webp", "invert"}, {"in", "missing", "invert"}} {
		if said, err := run(inProcess, args...); err == nil || !strings.Contains(said, "halorun-codec") || !strings.Contains(said, "make install") {
			t.Errorf("%v: %v: %s", args, err, said)
		}
	}
	_, _ = run(inProcess, "--update", "in", "later", "invert") // fails as above
	if said, err := run(program, "--update", "in", "later", "invert"); err != nil {
		t.Errorf("pictures are not tried again with halorun-codec: %v: %s", err, said)
	}
}
