// Package pythonenv unpacks the archives of conda-pack and venv-pack, and starts programs in them.
package pythonenv

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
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
