package pythonenv

import (
	"archive/tar"
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"

	"github.com/klauspost/compress/zstd"

	"halorun/internal/files"
)

// Lock is what uv has chosen. It has no addresses, so a record can neither leak a password nor bring code.
type Lock struct {
	Needs string `json:"needs"` // Needs.Key
	Platform
	Versions map[string]string `json:"versions"` // by package

	Origin
	Local   map[string]string `json:"local,omitempty"`   // see Needs.Local
	Notices []string          `json:"notices,omitempty"` // where the Versions are not those that the user expects
}

// Name differs between locks whose archives may differ. Its start names the archives of earlier releases.
func (l Lock) Name() string {
	name := fmt.Sprintf("pythonenv.Lock{Needs:%#v, Platform:%#v, Versions:%#v}", l.Needs, l.Platform, l.Versions)
	if l.Origin != (Origin{}) {
		name += fmt.Sprint(l.Origin, l.Local)
	}
	return name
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
	i := installer{Needs: n, lock: lock, work: work, prefix: prefix}
	i.head, _ = Probe(ctx, n.Python+":python3") // otherwise uv looks for one
	if err := i.install(ctx); err != nil {
		return err
	}
	lock.Local = n.Local(lock.Versions)
	if err := joinLibraries(prefix, "lib/python"+lock.release()); err != nil {
		return err
	}

	about, _ := json.Marshal(manifest{n.Python, lock.Platform})
	if err := os.WriteFile(prefix+manifestName, about, 0o600); err != nil {
		return err
	}
	return pack(ctx, prefix, archive)
}

// joinLibraries moves all packages to the folder lib, where every host looks. uv follows the head's Python:
// that may be another release, and on RHEL it has compiled packages in lib64.
func joinLibraries(prefix, lib string) error {
	ofHead := regexp.MustCompile(`^lib(64)?/python3[^/]*`)
	return fs.WalkDir(os.DirFS(prefix), ".", func(name string, e fs.DirEntry, err error) error {
		to := ofHead.ReplaceAllString(name, lib)
		if err != nil || e.IsDir() || to == name {
			return err
		}
		if err := os.MkdirAll(filepath.Dir(prefix+"/"+to), 0o700); err != nil {
			return err
		}
		return os.Rename(prefix+"/"+name, prefix+"/"+to)
	})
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
