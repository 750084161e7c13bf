//go:build services

package sent

import (
	"archive/zip"
	"bytes"
	"cmp"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"testing"
	"testing/fstest"

	"halorun/internal/pythonenv"
	"halorun/internal/testutil/testsample"
)

// publish writes a wheel whose program toy prints its version.
func publish(t *testing.T, dir, version, tag string) {
	info := "toy-" + version + ".dist-info/"
	var b bytes.Buffer
	z := zip.NewWriter(&b)
	err := z.AddFS(fstest.MapFS{
		"toy.py":                  {Data: []byte("def main(): print(" + version + ")")},
		info + "METADATA":         {Data: []byte("Metadata-Version: 2.1\nName: toy\nVersion: " + version)},
		info + "WHEEL":            {Data: []byte("Wheel-Version: 1.0\nRoot-Is-Purelib: true\nTag: " + tag)},
		info + "entry_points.txt": {Data: []byte("[console_scripts]\ntoy = toy:main")},
		info + "RECORD":           {},
	})
	if err := cmp.Or(err, z.Close(), os.WriteFile(dir+"/toy-"+version+"-"+tag+".whl", b.Bytes(), 0o600)); err != nil {
		t.Fatal(err)
	}
}

func TestResolve(t *testing.T) {
	testsample.Need(t, "uv", "/usr/bin/python3")
	t.Setenv("XDG_CACHE_HOME", t.TempDir())
	t.Setenv("UV_OFFLINE", "1")
	t.Setenv("UV_NO_CACHE", "1")
	index, needs := t.TempDir(), pythonenv.Needs{Python: "/usr/bin/python3"}
	script := "# /// script\n# dependencies = ['toy']\n# [[tool.uv.index]]\n# url = '.'\n# format = 'flat'\n# default = true\n# ///\n"
	here, err := pythonenv.Probe(t.Context(), needs.Python)
	if err := cmp.Or(err, needs.AddScript(index+"/model.py", []byte(script))); err != nil {
		t.Fatal(err)
	}
	builds, fresh := 0, pythonenv.Lock{Platform: here.Platform}
	resolve := func(lock pythonenv.Lock) *Set {
		set, err := Resolve(t.Context(), needs, lock, func() { builds++ })
		if err != nil {
			t.Fatal(err)
		}
		return set
	}
	refused := func(err error, why string) {
		if text := fmt.Sprint(err); !strings.Contains(text, why) || strings.Contains(text, "\n") {
			t.Errorf("%q, want one line with %q", text, why)
		}
	}

	// A newer release changes neither a second job, nor a resumed one on a head without the cache.
	publish(t, index, "1", "py3-none-any")
	first := resolve(fresh)
	publish(t, index, "2", "py3-none-any")
	if *resolve(fresh).Environment != *first.Environment || builds != 1 {
		t.Error("the second job has made an archive")
	}
	t.Setenv("XDG_CACHE_HOME", t.TempDir())
	if resolve(*first.Sums().Lock).Environment.Sum != first.Environment.Sum {
		t.Error("the lock gives other bytes")
	}

	c := NewCopy(t.Context(), first)
	defer c.Close()
	if err := c.Unpack(); err != nil {
		t.Fatal(err)
	}
	args := pythonenv.Activated(c.prefix, "toy")
	if out, err := exec.Command(args[0], args[1:]...).CombinedOutput(); string(out) != "1\n" {
		t.Errorf("%s: %v", out, err)
	}

	// Other hosts get the newest wheel that they can run.
	publish(t, index, "3", "cp39-cp39-manylinux_2_28_aarch64")
	publish(t, index, "4", "cp39-cp39-manylinux_2_34_aarch64")
	other := NewCopy(t.Context(), resolve(pythonenv.Lock{Platform: pythonenv.Platform{System: "aarch64-manylinux", Glibc: 31, Python: [3]int{3, 9}}}))
	defer other.Close()
	if other.Lock.Versions["toy"] != "3" {
		t.Error(other.Lock)
	}
	refused(other.Unpack(), "it is for Python 3.9 on aarch64")

	needs.Packages = []string{"toy<2", "toy>1"}
	_, err = Resolve(t.Context(), needs, fresh, func() {})
	refused(err, "unsatisfiable")
	t.Setenv("HOME", t.TempDir())
	t.Setenv("PATH", "")
	_, err = Resolve(t.Context(), needs, fresh, func() {})
	refused(err, "pipx install uv")
}
