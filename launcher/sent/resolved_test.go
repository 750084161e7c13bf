//go:build services

package sent

import (
	"archive/zip"
	"bytes"
	"cmp"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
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
	if resolve(fresh).Environment[0] != first.Environment[0] || builds != 1 {
		t.Error("the second job has made an archive")
	}
	t.Setenv("XDG_CACHE_HOME", t.TempDir())
	if resolve(*first.Sums().Lock).Environment[0].Sum != first.Environment[0].Sum {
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

// A project without a lock has its modules in python/, a local dependency, and toy in its default group.
func TestResolveAfterEdits(t *testing.T) {
	testsample.Need(t, "uv", "/usr/bin/python3")
	dir, index := t.TempDir(), t.TempDir()
	t.Setenv("XDG_CACHE_HOME", t.TempDir())
	t.Setenv("UV_OFFLINE", "1")
	t.Setenv("UV_FIND_LINKS", index)
	edit := func(name, text string) {
		path := filepath.Join(dir, name)
		must(t, cmp.Or(os.MkdirAll(filepath.Dir(path), 0o700), os.WriteFile(path, []byte(text), 0o600), os.Chtimes(path, storedTime, storedTime)))
	}
	const start = "[build-system]\nrequires = ['uv_build']\nbuild-backend = 'uv_build'\n[project]\nversion = '1'\n"
	edit("pyproject.toml", start+`name = 'lab'
readme = 'README.md'
dependencies = ['core']
[dependency-groups]
dev = ['missing']
models = ['toy']
[tool.uv]
default-groups = ['models']
sources.core = { path = 'common', editable = true }
build-backend.module-root = 'python'
[tool.rye]
package = false`)
	edit("python/lab/__init__.py", "import core, toy; print(core.gain, end=' '); toy.main()")
	edit("common/pyproject.toml", start+"name = 'core'")
	edit("README.md", "first")
	edit("common/src/core/__init__.py", "gain = 1")
	publish(t, index, "1", "py3-none-any")

	needs := pythonenv.Needs{Python: "/usr/bin/python3", File: dir + "/pyproject.toml"}
	here, err := pythonenv.Probe(t.Context(), needs.Python)
	must(t, err)
	fresh := pythonenv.Lock{Platform: here.Platform}
	run := func(lock pythonenv.Lock, want string) (s *Set, received int64) {
		t.Helper()
		s, err := Resolve(t.Context(), needs, lock, func() {})
		must(t, err)
		c, received, err := copied(t, s, s.Serve)
		must(t, cmp.Or(err, c.Unpack()))
		if out, err := exec.Command(c.prefix+"/bin/python", "-c", "import lab").CombinedOutput(); string(out) != want+"\n" {
			t.Fatalf("%s: %v, want %s", out, err, want)
		}
		return s, received
	}
	first, _ := run(fresh, "1 1")

	publish(t, index, "2", "py3-none-any")
	edit("common/src/core/__init__.py", "gain = 2")
	edit("README.md", "second")
	second, received := run(fresh, "2 1")
	if want := second.Environment[1].Size; received != want {
		t.Errorf("the host has received %d bytes, want the %d of core", received, want)
	}
	if resumed, _ := run(*first.Lock, "2 1"); resumed.Sums().Since(first.Sums()) == "" {
		t.Error("a resumed job misses the edit")
	}

	t.Setenv("XDG_CACHE_HOME", t.TempDir())
	if resumed, _ := run(*second.Lock, "2 1"); resumed.Sums().Since(second.Sums()) != "" {
		t.Error("another head cannot resume the job")
	}
	edit("common/pyproject.toml", start+"name = 'core'\ndependencies = ['toy>1']")
	run(*second.Lock, "2 2")

	edit("pyproject.toml", "[project]\nname = 'lab'\nversion = '1'\nrequires-python = '<3'\ndependencies = ['toy']")
	if _, err := Resolve(t.Context(), needs, fresh, func() {}); err == nil {
		t.Error("requires-python is ignored")
	}
}

// As with 'uv run', a script with metadata takes the index of the project around it, but not its constraints.
func TestResolveInsideProject(t *testing.T) {
	testsample.Need(t, "uv", "/usr/bin/python3")
	dir := t.TempDir()
	t.Chdir(dir)
	t.Setenv("XDG_CACHE_HOME", t.TempDir())
	const settings = "[project]\nname = 'lab'\nversion = '1'\n[tool.uv]\nno-index = true\nfind-links = ['.']\nconstraint-dependencies = ['toy<2']"
	must(t, os.WriteFile("pyproject.toml", []byte(settings), 0o600))
	publish(t, dir, "2", "py3-none-any")

	needs := pythonenv.Needs{Python: "/usr/bin/python3"}
	here, err := pythonenv.Probe(t.Context(), needs.Python)
	must(t, cmp.Or(err, needs.AddScript(dir+"/inline.py", []byte("# /// script\n# dependencies = ['toy']\n# ///"))))
	_, err = Resolve(t.Context(), needs, pythonenv.Lock{Platform: here.Platform}, func() {})
	must(t, err)
	for script, want := range map[string]string{"/inline.py": "", "/plain.py": dir + "/pyproject.toml"} {
		if got := needs.ProjectOf(dir + script); got != want {
			t.Errorf("the project of %s is %q, want %q", script, got, want)
		}
	}
}

// As with 'uv run', variables leave out default groups, also after a job that had those.
func TestResolveWithoutDefaultGroups(t *testing.T) {
	testsample.Need(t, "uv", "/usr/bin/python3")
	for _, isLocked := range []bool{false, true} {
		dir, index := t.TempDir(), t.TempDir()
		t.Setenv("XDG_CACHE_HOME", t.TempDir())
		t.Setenv("UV_OFFLINE", "1")
		t.Setenv("UV_FIND_LINKS", index)
		publish(t, index, "1", "py3-none-any")
		needs := pythonenv.Needs{Python: "/usr/bin/python3", File: dir + "/pyproject.toml"}
		must(t, os.WriteFile(needs.File, []byte("[project]\nname = 'lab'\nversion = '1'\n[dependency-groups]\ndev = ['toy']"), 0o600))
		if isLocked {
			must(t, exec.Command("uv", "lock", "--project", dir, "--python", needs.Python).Run())
		}
		here, err := pythonenv.Probe(t.Context(), needs.Python)
		must(t, err)

		for _, c := range []struct{ variable, value, version string }{
			{"UV_NO_DEV", "0", "1"}, {"UV_NO_DEV", "1", ""}, {"UV_NO_DEFAULT_GROUPS", "true", ""}, {"UV_NO_GROUP", "dev", ""},
		} {
			t.Run(fmt.Sprint(isLocked, c), func(t *testing.T) {
				t.Setenv(c.variable, c.value)
				s, err := Resolve(t.Context(), needs, pythonenv.Lock{Platform: here.Platform}, func() {})
				must(t, err)
				if got := s.Lock.Versions["toy"]; got != c.version {
					t.Errorf("toy has the version %q, want %q", got, c.version)
				}
			})
		}
	}
}

// setuptoolsProject returns the needs of a project that Debian's setuptools builds, and a function that writes its files.
func setuptoolsProject(t *testing.T) (needs pythonenv.Needs, lock pythonenv.Lock, write func(name, text string)) {
	testsample.Need(t, "uv", "/usr/bin/python3")
	dir := t.TempDir()
	t.Setenv("XDG_CACHE_HOME", t.TempDir())
	t.Setenv("UV_OFFLINE", "1")
	t.Setenv("UV_NO_BUILD_ISOLATION", "1")
	write = func(name, text string) {
		path := filepath.Join(dir, name)
		must(t, cmp.Or(os.MkdirAll(filepath.Dir(path), 0o700), os.WriteFile(path, []byte(text), 0o600)))
	}
	write("pyproject.toml", "[build-system]\nrequires = ['setuptools']\nbuild-backend = 'setuptools.build_meta'\n[project]\nname = 'lab'\nversion = '1'\n")

	needs = pythonenv.Needs{Python: "/usr/bin/python3", File: dir + "/pyproject.toml"}
	here, err := pythonenv.Probe(t.Context(), needs.Python)
	must(t, err)
	return needs, pythonenv.Lock{Platform: here.Platform}, write
}

// A job without uv shows that nothing is built.
func TestOnlyEditsBuildAgain(t *testing.T) {
	needs, lock, write := setuptoolsProject(t)
	write("src/lab/__init__.py", "gain = 1")
	builds := func() bool {
		t.Helper()
		path := os.Getenv("PATH")
		t.Setenv("PATH", "")
		t.Setenv("HOME", t.TempDir())
		_, withoutUV := Resolve(t.Context(), needs, lock, func() {})
		t.Setenv("PATH", path)
		_, err := Resolve(t.Context(), needs, lock, func() {})
		must(t, err)
		return withoutUV != nil
	}
	builds()
	if left, _ := filepath.Glob(filepath.Dir(needs.File) + "/*/*"); len(left) != 1 {
		t.Errorf("after a build, the project has %v", left)
	}

	for _, c := range []struct {
		file string
		want bool
	}{
		{"results/a.png", false}, {"report.json", false}, {"logs/step", false}, {"out.zarr/0/0", false}, {".snakemake/x.py", false},
		{"src/lab/__init__.py", true}, {"src/lab/table.json", true}, {"src/other.py", true}, {"MANIFEST.in", true},
	} {
		write(c.file, "# gain = 2")
		if got := builds(); got != c.want {
			t.Errorf("after a change of %s, it builds: %t", c.file, got)
		}
	}

	write("MANIFEST.in", "include ../shared.txt")
	builds() // the edit itself causes this one
	if !builds() {
		t.Error("a project with paths outside its folder is not built again")
	}
}

func TestFolderOfScriptsGetsItsDependencies(t *testing.T) {
	needs, lock, write := setuptoolsProject(t)
	write("photos/a.pgm", "")
	write("results/a.pgm", "")
	for range 2 {
		s, err := Resolve(t.Context(), needs, lock, func() {})
		must(t, err)
		if len(s.Lock.Notices) != 1 || s.Lock.Local != nil {
			t.Errorf("the lock is %+v", s.Lock)
		}
	}

	write("src/lab/__init__.py", "")
	s, err := Resolve(t.Context(), needs, lock, func() {})
	must(t, err)
	if s.Lock.Notices != nil || s.Lock.Local == nil {
		t.Errorf("once it can be built, the lock is %+v", s.Lock)
	}
}
