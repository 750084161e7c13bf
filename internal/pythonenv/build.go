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
	"maps"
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
	Wheels  map[string]string `json:"local,omitempty"`   // see Needs.wheels
	Notices []string          `json:"notices,omitempty"` // where the Versions are not those that the user expects

	// Apart is false in the locks of 0.4.0 and earlier. Their archives include the local packages, and lack the
	// defaults of a project without uv.lock. Their unfinished jobs need the same bytes again.
	Apart    bool     `json:"apart,omitempty"`
	Local    []string `json:"local_packages,omitempty"` // their Versions are not locked
	Required string   `json:"required,omitempty"`       // a checksum of what the Local packages require
	// Partial is the notice if the project's own code could not be built, and otherwise "".
	Partial string `json:"partial,omitempty"`

	Sources []Source `json:"-"` // after a build: of the Local packages
}

// Name differs between locks whose archives may differ. Its start names the archives of earlier releases.
func (l Lock) Name() string {
	name := fmt.Sprintf("pythonenv.Lock{Needs:%#v, Platform:%#v, Versions:%#v}", l.Needs, l.Platform, l.locked())
	if l.Origin != (Origin{}) {
		name += fmt.Sprint(l.Origin, l.Wheels)
	}
	if l.Local != nil {
		name += l.Required
	}
	return name
}

// locked returns the Versions without the local packages.
func (l Lock) locked() map[string]string {
	versions := maps.Clone(l.Versions)
	for _, name := range l.Local {
		delete(versions, name)
	}
	return versions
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

// Build writes these into its folder.
const (
	ArchiveName   = "/wheels.tar.zst"
	installedName = "/installed" // a prefix with only the .dist-info folders of the archive
)

// Build writes an archive for the lock's platform into a folder, and each LocalArchive. It sets the lock's Versions,
// and keeps those that it already has. The same lock gives the same bytes. work is a temporary folder.
func (n Needs) Build(ctx context.Context, lock *Lock, work, folder string) error {
	i := installer{Needs: n, lock: lock, work: work}
	err := i.install(ctx)
	if err != nil {
		return err
	}
	if lock.Sources != nil {
		for _, p := range i.installed() {
			err = cmp.Or(err, os.CopyFS(folder+installedName+p.folder[len(i.prefix):], os.DirFS(p.folder)))
		}
	}

	about, _ := json.Marshal(manifest{n.Python, lock.Platform})
	return cmp.Or(err, os.WriteFile(i.prefix+manifestName, about, 0o600), i.pack(ctx, i.prefix, folder+ArchiveName))
}

const offline = "UV_OFFLINE=1"

// BuildLocal writes only each LocalArchive. uv takes the packages in the folder of an earlier Build for installed,
// so it does not fetch them. The lock's Name changes if the local packages now need others.
func (n Needs) BuildLocal(ctx context.Context, lock *Lock, work, folder string) error {
	i := installer{Needs: n, lock: lock, work: work, earlier: folder + installedName}
	quick := i
	quick.env = []string{offline}
	if quick.install(ctx) == nil {
		return nil
	}
	i.mayUpgrade = true
	return i.install(ctx)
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
		return move(prefix+"/"+name, prefix+"/"+to)
	})
}

func move(from, to string) error {
	return cmp.Or(os.MkdirAll(filepath.Dir(to), 0o700), os.Rename(from, to))
}

// pack writes the archive. It leaves out what depends on the time or on the head.
func (i *installer) pack(ctx context.Context, prefix, archive string) error {
	if err := cmp.Or(joinLibraries(prefix, "lib/python"+i.lock.release()), os.MkdirAll(filepath.Dir(archive), 0o700)); err != nil {
		return err
	}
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
