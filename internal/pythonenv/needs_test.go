package pythonenv

import (
	"cmp"
	"os"
	"strings"
	"testing"
	"testing/fstest"

	"halorun/internal/testutil/testsample"
)

func TestRequiresPython(t *testing.T) {
	for required, fits := range map[string]bool{
		">=3.9": true, ">=3.12": false, ">3.11": true, "<=3.11": false, ">= 3.8, <3.11": false, "==3.11.*": true,
		"==3.11": false, "!=3.11.*": false, "~=3.9": true, "~=3.9.0": false, "<4": true, ">=3.11.3": false,
	} {
		var n Needs
		if err := n.AddScript("/a.py", []byte("\ufeff# /// script\r\n#\r\n# requires-python = '"+required+"'\r\n# ///\r\n")); err != nil {
			t.Fatal(err)
		}
		if err := n.Scripts[0].checkPython(Platform{Python: [3]int{3, 11, 2}}); (err == nil) != fits {
			t.Errorf("%s: %v", required, err)
		}
	}
}

func TestCommonPlatform(t *testing.T) {
	host := func(glibc, python int) Platform { return Platform{"x86_64-manylinux", glibc, [3]int{3, python}} }
	if got := Common([]Platform{host(17, 9), host(36, 11), host(29, 11)}); got.String() != "Python 3.11 on x86_64-manylinux_2_28" {
		t.Error(got)
	}
}

func TestKeyFollowsIncludedFiles(t *testing.T) {
	t.Chdir(t.TempDir())
	key := func(base string) string {
		if err := cmp.Or(os.WriteFile("a.txt", []byte("-r b.txt"), 0o600), os.WriteFile("b.txt", []byte("-r a.txt\n"+base), 0o600)); err != nil {
			t.Fatal(err)
		}
		return Needs{File: "a.txt"}.Key()
	}
	if key("six") == key("seven") {
		t.Error("the key has stayed")
	}
}

func TestFileNamedAuto(t *testing.T) {
	t.Chdir(t.TempDir())
	if !NamesNeeds("auto") {
		t.Error("auto is an archive")
	}
	if err := os.WriteFile("auto", nil, 0o600); err != nil || NamesNeeds("auto") {
		t.Error("the file is not an archive", err)
	}
}

func TestVenvOfAnotherPython(t *testing.T) {
	testsample.Need(t, "/usr/bin/python3")
	dir := t.TempDir()
	err := cmp.Or(os.MkdirAll(dir+"/lib/python3.5", 0o700), os.Mkdir(dir+"/bin", 0o700),
		os.Symlink("/usr/bin/python3", dir+"/bin/python"), os.WriteFile(dir+"/pyvenv.cfg", nil, 0o600), Check(t.Context(), dir))
	if err == nil || !strings.Contains(err.Error(), "it is for Python 3.5, but") {
		t.Error(err)
	}
}

func TestCompiledPackagesOfRHELJoinTheOthers(t *testing.T) {
	dir := t.TempDir()
	err := os.CopyFS(dir, fstest.MapFS{"lib/python3.9/site-packages/p/a.py": {}, "lib64/python3.9/site-packages/p/b.so": {}})
	err = cmp.Or(err, joinLibraries(dir, "lib/python3.12"))
	if joined, _ := os.ReadDir(dir + "/lib/python3.12/site-packages/p"); len(joined) != 2 || err != nil {
		t.Error(joined, err)
	}
}
