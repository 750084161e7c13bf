package worker

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"halorun/kernels"
	"halorun/kernels/dtype"
)

func TestEnvironment(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	for name, text := range map[string]string{
		"versioned/__init__.py": "__version__ = '2.0'", "versioned/part.py": "", "plain.py": "from numpy import *",
		"installed.py": "", "Installed-1.5.dist-info/METADATA": "", "space/inner.py": "", "late.py": "__version__ = 3",
	} {
		path := filepath.Join(dir, name)
		if err := os.MkdirAll(filepath.Dir(path), 0o777); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, []byte(text), 0o666); err != nil {
			t.Fatal(err)
		}
	}
	p := newPool(t)
	var told []Environment
	p.Imported = func(_ context.Context, e Environment) { told = append(told, e) }
	code := python(t, p, `import csv, versioned.part, plain, installed, space.inner
try:
    import optional
except ImportError:
    pass
def f(block):
    import late
    if block is None:
        import never
    return block
`)
	code.Path = filepath.Join(dir, "model.py")
	for range 3 {
		if _, err := call(t, p, code, randomBlock(2, 2, 1, dtype.Uint8)); err != nil {
			t.Fatal(err)
		}
	}
	if len(told) != 2 || told[0].Modules["late"] != "" || !slices.Equal(told[1].Unfound, []string{"never"}) {
		t.Fatalf("want news of the load and of the first call: %+v", told)
	}
	got := told[1].Modules
	for name, want := range map[string]string{
		"versioned": "2.0", "installed": "1.5", "late": "3", "optional": Missing, "plain": "sha256:", "space.inner": "sha256:e3b0c442",
	} {
		if !strings.HasPrefix(got[name], want) {
			t.Errorf("%s: %q, want %q", name, got[name], want)
		}
	}
	if got["numpy"] == "" || got["csv"]+got["model"]+got["versioned.part"]+got["never"] != "" || strings.Contains(fmt.Sprint(told), dir) {
		t.Errorf("%+v", told[1])
	}
}

func TestCheckOfCommand(t *testing.T) {
	t.Parallel()
	if err := newPool(t).Check(t.Context(), []kernels.UserCode{command("cat")}); err != nil {
		t.Error(err)
	}
	wantError[*StartError](t, newPool(t).Check(t.Context(), []kernels.UserCode{command("/absent/program 2>&-")}), "127")
}

// A new interpreter finds the module of a file that this host lacks, and whose name no module can have.
func TestSpawn(t *testing.T) {
	t.Parallel()
	p := newPool(t)
	code := python(t, p, `import multiprocessing
def _twice(n):
    return 2 * n
def f(block):
    with multiprocessing.get_context("spawn").Pool(1) as pool:
        assert pool.apply_async(_twice, (4,)).get(60) == 8
    return block
`)
	code.Path = "/absent/model-v1.2.py"
	if _, err := call(t, p, code, randomBlock(2, 2, 1, dtype.Uint8)); err != nil {
		t.Error(err)
	}
}
