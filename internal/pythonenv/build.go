package pythonenv

import (
	"archive/tar"
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/klauspost/compress/zstd"

	"halorun/internal/files"
	"halorun/internal/secret"
)

// Lock is what uv has chosen. It has no addresses, so a record can neither leak a password nor bring code.
type Lock struct {
	Needs string `json:"needs"` // Needs.Key
	Platform
	Versions map[string]string `json:"versions"` // by package
}

// Public returns the Versions without labels such as +cpu, which differ between systems.
func (l Lock) Public() map[string]string {
	public := make(map[string]string)
	for name, version := range l.Versions {
		public[name], _, _ = strings.Cut(version, "+")
	}
	return public
}

// manifest says which interpreter an archive of Build needs, since it contains none.
type manifest struct {
	Python string
	For    Platform
}

const manifestName = "/halorun-wheels.json"

// Build writes an archive for the lock's platform, and sets its Versions. It keeps those that the
// lock already has. The same lock gives the same bytes. work is a temporary folder.
func (n Needs) Build(ctx context.Context, lock *Lock, work, archive string) error {
	prefix := work + "/prefix"
	if err := n.install(ctx, *lock, work, prefix); err != nil {
		return err
	}

	// uv has named the folder after the head's Python.
	lib := prefix + "/lib/python" + lock.release()
	named, _ := fs.Glob(os.DirFS(prefix), "lib/python3*")
	if len(named) == 1 && prefix+"/"+named[0] != lib {
		_ = os.Rename(prefix+"/"+named[0], lib) // if this fails, so does ReadDir
	}
	entries, err := os.ReadDir(lib + "/site-packages")
	if err != nil {
		return err
	}
	lock.Versions = make(map[string]string)
	for _, e := range entries {
		if wheel, ok := strings.CutSuffix(e.Name(), ".dist-info"); ok {
			name, version, _ := strings.Cut(wheel, "-")
			lock.Versions[name] = version
		}
	}

	about, _ := json.Marshal(manifest{n.Python, lock.Platform})
	if err := os.WriteFile(prefix+manifestName, about, 0o600); err != nil {
		return err
	}
	return pack(ctx, prefix, archive)
}

func (n Needs) install(ctx context.Context, lock Lock, work, prefix string) error {
	args := []string{
		"pip", "install", "--quiet", "--color=never", "--only-binary=:all:", "--prefix", prefix, "--constraint", work + "/locked.txt",
		"--python-platform", lock.target(), "--python-version", lock.version(), "--no-python-downloads",
	}
	if own, err := Probe(ctx, n.Python+":python3"); err == nil {
		args = append(args, "--python", own.Path)
	}
	if n.File != "" {
		args = append(args, "-r", n.File)
	}

	// 'uv pip' ignores [tool.uv] in a script, but not in a project.
	var names []string
	for i, s := range n.Scripts {
		name := fmt.Sprint("halorun-script-", i)
		project := filepath.Join(work, name, "pyproject.toml")
		text := fmt.Appendf(nil, "[project]\nname = %q\nversion = '0'\n%s", name, s.metadata)
		if err := cmp.Or(s.checkPython(lock.Platform), os.Mkdir(filepath.Dir(project), 0o700), os.WriteFile(project, text, 0o600)); err != nil {
			return err
		}
		args = append(args, "-r", project)
		names = append(names, project, s.name, name, s.name)
		if strings.Contains(s.metadata, "tool.uv") && !slices.Contains(args, "--project") {
			args = append(args, "--project", filepath.Dir(project))
		}
	}

	var pins []byte
	plain := regexp.MustCompile(`^\w[\w.]*==[\w.+!]+$`)
	for name, version := range lock.Versions {
		pins = fmt.Appendln(pins, plain.FindString(name+"=="+version))
	}
	if err := os.WriteFile(work+"/locked.txt", pins, 0o600); err != nil {
		return err
	}

	uv := exec.CommandContext(ctx, "uv", append(args, n.Packages...)...)
	uv.WaitDelay = time.Second
	out, err := uv.CombinedOutput()
	if errors.Is(err, exec.ErrNotFound) {
		return errors.New("uv is not in this machine's PATH; install it, as with 'pip install uv'")
	} else if err != nil {
		why := strings.NewReplacer(append(names, "error: ", "", "\n  cause:", ":")...).Replace(string(out))
		why = secret.Hide(strings.Join(strings.Fields(why), " "))
		return fmt.Errorf("uv cannot get wheels for %v: %.700s; check the requirements and the index", lock.Platform, cmp.Or(strings.TrimSuffix(why, "."), err.Error()))
	}
	return nil
}

// pack writes the archive. It leaves out what depends on the time or on the head.
func pack(ctx context.Context, prefix, archive string) error {
	f, err := os.Create(archive)
	if err != nil {
		return err
	}
	packed, _ := zstd.NewWriter(f, zstd.WithEncoderLevel(zstd.SpeedFastest), zstd.WithEncoderConcurrency(2)) // the options are valid
	w := tar.NewWriter(packed)
	err = filepath.WalkDir(prefix, func(path string, e fs.DirEntry, err error) error {
		if err != nil || e.IsDir() || e.Name() == "uv_cache.json" || strings.Contains(path, "/__pycache__/") {
			return err
		}
		return cmp.Or(context.Cause(ctx), packFile(w, path, path[len(prefix)+1:]))
	})
	return cmp.Or(err, w.Close(), packed.Close(), f.Sync(), f.Close())
}

func packFile(w *tar.Writer, path, name string) error {
	f, info, err := files.OpenRegular(path, os.O_RDONLY)
	if err != nil {
		return err
	}
	defer f.Close()

	var ofHead, portable string
	if strings.HasPrefix(name, "bin/") {
		ofHead, portable = `^#!(.*python.*|/bin/sh\n'''exec' .*\n' ''')`, "#!/usr/bin/env python3"
	} else if strings.HasSuffix(name, ".dist-info/RECORD") {
		ofHead = `(?m)^(\.\./.*bin/|.*/uv_cache\.json,).*\n`
	}
	content, size := io.Reader(f), info.Size()
	if ofHead != "" {
		text, err := io.ReadAll(f)
		if err != nil {
			return err
		}
		text = regexp.MustCompile(ofHead).ReplaceAll(text, []byte(portable))
		content, size = bytes.NewReader(text), int64(len(text))
	}

	if err := w.WriteHeader(&tar.Header{Name: name, Size: size, Mode: int64(0o600 | info.Mode()&0o100)}); err != nil {
		return err
	}
	_, err = io.Copy(w, content)
	return err
}
