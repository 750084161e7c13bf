package main

import (
	"bytes"
	"encoding/json"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"halorun/cmd/tests/harness"
	"halorun/internal/option"
	"halorun/internal/testutil/testsample"
)

// The launcher computes a small image itself, with the same bytes and report keys as ranks. Flags
// for ranks start ranks.
func TestSmallImagesNeedNoRanks(t *testing.T) {
	testsample.Slow(t)
	t.Parallel()
	dir := t.TempDir()
	in := filepath.Join(dir, "in.ppm")
	if err := os.WriteFile(in, harness.Image(301, 203, 3), 0o666); err != nil {
		t.Fatal(err)
	}
	type done struct {
		inProcess bool
		output    []byte
		keys      []string
	}
	run := func(format string, flags ...string) done {
		t.Helper()
		out, file := filepath.Join(dir, "out."+format), filepath.Join(dir, "report.json")
		c := harness.Command(t, slices.Concat([]string{"run", "--report", file}, flags, []string{in, out, "blur:size=5", "otsu"})...)
		if err := c.Run(); err != nil {
			t.Fatalf("%v: %v", flags, err)
		}
		output, err := os.ReadFile(out)
		if err != nil {
			t.Fatal(err)
		}
		b, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		var r report
		var all any
		if err := json.Unmarshal(b, &r); err != nil || json.Unmarshal(b, &all) != nil || len(r.Ranks) == 0 {
			t.Fatalf("%v: %s", err, b)
		}
		return done{r.Ranks[0].PID == c.Process.Pid, output, keysOf("", all)}
	}
	for _, format := range []string{"png", "jpg", "tif", "pgm"} {
		inProcess, ranks := run(format), run(format, "-n", "3")
		if !inProcess.inProcess || ranks.inProcess {
			t.Errorf("%s: computed by the launcher: %v, and with -n 3: %v", format, inProcess.inProcess, ranks.inProcess)
		}
		if !bytes.Equal(inProcess.output, ranks.output) {
			t.Errorf("%s: the launcher and ranks give different bytes", format)
		}
		if !slices.Equal(inProcess.keys, ranks.keys) {
			t.Errorf("%s: the report has keys %q; of ranks %q", format, inProcess.keys, ranks.keys)
		}
	}
	for _, name := range namesWith(option.ForRanks) {
		value := map[string]string{
			"np": "1", "host": "localhost", "spare": "127.0.0.2", "threads": "2", "tile-rows": "16", "memory": "256MiB", "bind-to": "core", "x": "A=B", "wdir": "/",
			"output-dir": dir, "inject": "kill:rank=7,at=read", "checkpoint": "all", "checkpoint-dir": filepath.Join(dir, "kept"), "on-failure": "shrink",
		}[name]
		switch name {
		case "hostfile":
			value = filepath.Join(dir, "hosts")
			if err := os.WriteFile(value, []byte("localhost\n"), 0o666); err != nil {
				t.Fatal(err)
			}
		case "tag-output", "resume", "standby":
			value = "true"
			os.Remove(filepath.Join(dir, "out.png")) // otherwise there is nothing to do
		}
		if value == "" {
			t.Errorf("--%s: this test has no value for it", name)
		} else if run("png", "--"+name+"="+value).inProcess {
			t.Errorf("--%s=%s has no ranks", name, value)
		}
	}
}

// keysOf returns the distinct names of all fields in a JSON value.
func keysOf(prefix string, value any) []string {
	var keys []string
	switch value := value.(type) {
	case map[string]any:
		for name, v := range value {
			keys = append(keys, prefix+name)
			if name != "flags" { // it names those that were given
				keys = append(keys, keysOf(prefix+name+".", v)...)
			}
		}
	case []any:
		for _, v := range value {
			keys = append(keys, keysOf(prefix, v)...)
		}
	}
	slices.Sort(keys)
	return slices.Compact(keys)
}
