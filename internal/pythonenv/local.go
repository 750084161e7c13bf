package pythonenv

import (
	"archive/tar"
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/csv"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"

	"halorun/internal/files"
)

// A local package comes from a folder or a file of the head, and not from an index. uv builds it again
// whenever its Source has changed, so it travels in an archive of its own.

// uv notes in addressName where it has found a package, unless that was an index (PEP 610).
const addressName = "direct_url.json"

func isLocal(address string) bool {
	return strings.Contains(address, `"file:`) && !strings.Contains(address, `"vcs_info"`)
}

// HasLocal reports whether an archive of an earlier release has a local package.
func HasLocal(archive string) bool {
	f, info, err := files.OpenRegular(archive, os.O_RDONLY)
	if err != nil {
		return false
	}
	defer f.Close()

	return fs.SkipAll == eachEntry(io.NewSectionReader(f, 0, info.Size()), func(h *tar.Header, content io.Reader) error {
		if filepath.Base(h.Name) == addressName {
			if address, _ := io.ReadAll(content); isLocal(string(address)) {
				return fs.SkipAll
			}
		}
		return nil
	})
}

// packLocal moves each local package from the prefix into its archive. It sets the lock's Local, Required and Sources.
func (i *installer) packLocal(ctx context.Context) error {
	i.lock.Local, i.lock.Sources = nil, nil
	if i.leftOut != "" { // an edit may mend its build
		i.lock.Sources = []Source{Source{Path: i.leftOut}.withSum(ctx, i.began, nil)}
	}
	required := sha256.New()
	for _, p := range i.installed() {
		address := p.text(addressName)
		if !isLocal(address) { // a branch that has moved is the same requirement
			fmt.Fprint(required, regexp.MustCompile(`"commit_id":"\w+"`).ReplaceAllString(address, ""))
			continue
		}
		fmt.Fprint(required, regexp.MustCompile(`(?m)^Requires-Dist:.*`).FindAllString(p.text("METADATA"), -1))
		i.lock.Local = append(i.lock.Local, p.name)
		i.lock.Sources = append(i.lock.Sources, sourceOfPackage(ctx, p, i.began))

		own := i.work + "/local/" + p.name
		if err := cmp.Or(p.moveFiles(i.prefix, own), i.pack(ctx, own, LocalArchive(i.work, p.name))); err != nil {
			return err
		}
	}
	i.lock.Required = fmt.Sprintf("%.12x", required.Sum(nil))
	return nil
}

// LocalArchive returns where Build writes a local package. The archive is alone in its folder.
func LocalArchive(work, name string) string { return filepath.Join(work, "packed", name, name) }

// moveFiles moves what uv has recorded to another prefix. It drops the address, which may differ between heads,
// and the README, whose edits change no result.
func (p installedPackage) moveFiles(from, to string) error {
	record := regexp.MustCompile(`.*\.dist-info/`+addressName+`,.*\n`).ReplaceAllString(p.text("RECORD"), "")
	record = regexp.MustCompile(`(\.dist-info/METADATA),.*`).ReplaceAllString(record, "$1,,")
	fields, _, _ := strings.Cut(p.text("METADATA"), "\n\n")
	rows, err := csv.NewReader(strings.NewReader(record)).ReadAll()
	err = cmp.Or(err, files.Write(p.folder+"/RECORD", []byte(record), 0o600), files.Write(p.folder+"/METADATA", []byte(fields+"\n"), 0o600))
	for _, row := range rows {
		name, inside := strings.CutPrefix(filepath.Join(p.folder, "..", row[0]), from+"/")
		if _, missing := os.Lstat(from + "/" + name); inside && missing == nil { // two packages may list one file
			err = cmp.Or(err, move(from+"/"+name, to+"/"+name))
		}
	}
	return cmp.Or(err, os.RemoveAll(p.folder))
}

// Link adds the files of a finished environment to a prefix that has only local packages.
func Link(environment, prefix string) error {
	return fs.WalkDir(os.DirFS(environment), ".", func(name string, e fs.DirEntry, err error) error {
		switch {
		case err != nil:
		case e.Name() == "__pycache__": // running jobs write there
			return fs.SkipDir
		case e.IsDir():
			err = os.MkdirAll(prefix+"/"+name, 0o700)
		case e.Type().IsRegular() && name != "pyvenv.cfg": // Finish makes the others
			err = os.Link(environment+"/"+name, prefix+"/"+name)
		}
		if os.IsExist(err) {
			return nil
		}
		return err
	})
}
