// Package pythonenv makes archives of wheels with uv. It unpacks those and the archives of conda-pack
// and venv-pack, and starts programs in them.
package pythonenv

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"

	"halorun/internal/notice"
)

// An agent sets these variables for its ranks.
const (
	// PrefixVariable names the folder of the job's unpacked environment.
	PrefixVariable = "HALORUN_PYTHON_PREFIX"
	// SentVariable names this host's copy of an interpreter that was sent with the job.
	SentVariable = "HALORUN_PYTHON_SENT"
)

// activation runs its arguments in the environment $0. The scripts of conda's packages tell GDAL
// and PROJ where their data is. They must not touch stdin and stdout, which carry the blocks.
const activation = `export PATH="$0/bin:$PATH" PYTHONNOUSERSITE=1; unset PYTHONHOME
if [ -e "$0/pyvenv.cfg" ]; then export VIRTUAL_ENV="$0"; else export CONDA_PREFIX="$0"; fi
load() { [ ! -e "$1" ] || . "$1"; }
for script in "$0"/etc/conda/activate.d/*.sh; do load "$script" </dev/null >/dev/null; done
exec "$@"`

// Activated returns the command that runs args in an unpacked environment. For the prefix "" it
// returns args.
func Activated(prefix string, args ...string) []string {
	if prefix == "" {
		return args
	}
	shell, err := exec.LookPath("bash") // conda's scripts expect it
	if err != nil {
		shell = "/bin/sh"
	}
	return append([]string{shell, "-c", activation, prefix}, args...)
}

// Finish corrects the paths in an environment that was unpacked at prefix, and checks that its
// Python runs.
func Finish(ctx context.Context, prefix string) error {
	if m, built := readManifest(prefix); built {
		return m.makeVenv(ctx, prefix)
	}
	python := prefix + "/bin/python"
	if _, err := os.Lstat(python); err != nil {
		return errors.New("it has no bin/python; make it with conda-pack or venv-pack, without a folder on top")
	}
	if _, err := os.Stat(python); err != nil {
		for range 8 { // to the end of its links
			if target, err := os.Readlink(python); err == nil && filepath.IsAbs(target) {
				python = target
			} else if err == nil {
				python = filepath.Join(filepath.Dir(python), target)
			}
		}
		return fmt.Errorf("it needs the interpreter %s, which this host lacks; install that, or use conda-pack", python)
	}

	args := []string{"-Es", prefix + "/bin/conda-unpack"}
	if _, err := os.Stat(args[1]); err != nil {
		args = []string{"-I", "-c", ""}
	}
	if out, err := exec.CommandContext(ctx, python, args...).CombinedOutput(); err != nil {
		lines := strings.Split(strings.TrimSpace(string(out)), "\n")
		return fmt.Errorf("its Python fails: %.300s; pack it on a system like this host", cmp.Or(lines[len(lines)-1], err.Error()))
	}
	return nil
}

// readManifest reports whether Build has made an environment.
func readManifest(prefix string) (m manifest, built bool) {
	text, _ := os.ReadFile(prefix + manifestName)
	built = json.Unmarshal(text, &m) == nil
	return m, built
}

// makeVenv gives unpacked wheels this host's interpreter. Debian's python3 lacks parts of the module venv.
func (m manifest) makeVenv(ctx context.Context, prefix string) error {
	python, err := Probe(ctx, m.Python)
	if err != nil {
		return err
	}
	config := "home = " + filepath.Dir(python.Path) + "\ninclude-system-site-packages = false\n"
	return cmp.Or(
		m.check(python.Platform),
		os.WriteFile(prefix+"/pyvenv.cfg", []byte(config), 0o600),
		os.MkdirAll(prefix+"/bin", 0o700),
		os.Symlink(python.Path, prefix+"/bin/python"),
		os.Symlink("python", prefix+"/bin/python3"))
}

func (m manifest) check(host Platform) error {
	if host.Runs(m.For) {
		return nil
	}
	return notice.Errorf("it is for %v, but this host has %v; leave the host out, or name a Python that all have with option python", m.For, host)
}

// Check returns an error if a finished venv is for another Python than this host has. Another host
// may have finished it.
func Check(ctx context.Context, prefix string) error {
	if _, err := os.Stat(prefix + "/pyvenv.cfg"); err != nil {
		return nil
	}
	python, err := Probe(ctx, prefix+"/bin/python")
	if m, built := readManifest(prefix); built {
		return cmp.Or(err, m.check(python.Platform))
	}
	libs, _ := fs.Glob(os.DirFS(prefix+"/lib"), "python3.*")
	if err != nil || len(libs) == 0 || slices.Contains(libs, "python"+python.release()) {
		return nil
	}
	return fmt.Errorf("it is for Python %s, but this host has Python %s; pack it on a system like this host, or use conda-pack",
		strings.TrimPrefix(libs[0], "python"), python.release())
}
