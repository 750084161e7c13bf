// Command packaging makes a .deb or .rpm of the files in a folder; 'make packages' runs it. It is a
// module of its own, so that Halorun does not depend on what nfpm needs.
package main

import (
	"bytes"
	"flag"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/goreleaser/nfpm/v2"
	_ "github.com/goreleaser/nfpm/v2/deb"
	"github.com/goreleaser/nfpm/v2/files"
	_ "github.com/goreleaser/nfpm/v2/rpm"

	"halorun/packaging/pyproject"
)

const description = `distributed batch image processing, in the style of MPI
Halorun resizes, crops, filters and converts one photograph, a folder of
thousands, or an image that is larger than memory.`

func main() {
	info := &nfpm.Info{Name: "halorun", Description: description, Section: "graphics", Priority: "optional"}
	flag.StringVar(&info.Arch, "arch", "", "architecture, as in GOARCH")
	flag.StringVar(&info.Version, "version", "", "version of Halorun")
	flag.StringVar(&info.Release, "revision", "", "number that orders the packages of one version")
	flag.StringVar(&info.Maintainer, "maintainer", "", "who makes the package")
	compression := flag.String("compression", "", "gzip[:LEVEL], xz or zstd")
	format := flag.String("format", "", "deb or rpm")
	root := flag.String("root", "", "folder with the files to install")
	out := flag.String("out", "", "folder for the package")
	flag.Parse()
	info.Deb.Compression, info.RPM.Compression = *compression, *compression
	if err := pack(info, *format, *root, *out); err != nil {
		fmt.Fprintf(os.Stderr, "make the %s package for %s: %v\n", *format, info.Arch, err)
		os.Exit(1)
	}
}

// pack writes a package into the folder out and prints its path.
func pack(info *nfpm.Info, format, root, out string) error {
	project, err := pyproject.Read()
	if err != nil {
		return err
	}
	info.License = project.License
	info.Deb.Fields = map[string]string{"License": info.License} // nfpm leaves it out of a .deb

	packager, err := nfpm.Get(format)
	if err != nil {
		return err
	}
	if info.Contents, err = contents(root, format); err != nil {
		return err
	}
	info.Recommends = []string{"openssh-client"}
	if format == "rpm" {
		info.Recommends = []string{"openssh-clients"}
	}
	info = nfpm.WithDefaults(info)
	path := filepath.Join(out, packager.ConventionalFileName(info))
	var b bytes.Buffer
	if err := packager.Package(info, &b); err != nil {
		return err
	}
	if err := os.WriteFile(path, b.Bytes(), 0o666); err != nil {
		return err
	}
	fmt.Println(path)
	return nil
}

// contents lists the files below root. Folders are left out: an .rpm must not own the system's.
func contents(root, format string) (all files.Contents, err error) {
	err = fs.WalkDir(os.DirFS(root), ".", func(name string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		to := "/" + name
		if format == "deb" { // Debian's zsh reads site-functions only below /usr/local
			to = strings.Replace(to, "/zsh/site-functions/", "/zsh/vendor-completions/", 1)
		}
		all = append(all, &files.Content{Source: filepath.Join(root, name), Destination: to})
		return nil
	})
	return all, err
}
