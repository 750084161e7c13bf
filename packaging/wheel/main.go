// Command wheel packs the Python package and the programs into a wheel; 'make wheel' runs it. The format is that of
// https://packaging.python.org/specifications/binary-distribution-format/. The same files give the same bytes.
package main

import (
	"archive/zip"
	"bytes"
	"crypto/sha256"
	"encoding/base64"
	"flag"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"halorun/packaging/pyproject"
)

var machines = map[string]string{"amd64": "x86_64", "arm64": "aarch64"}

// The programs are static, so they run with any C library. The tags are sorted, as file names need them.
var platforms = []string{"manylinux2014", "manylinux_2_17", "musllinux_1_1"}

type wheel struct {
	arch, version   string
	source          string // the root of the repository
	program, suffix string // as BIN and SUFFIX of the Makefile
	editable, sdist bool
}

func main() {
	var w wheel
	flag.StringVar(&w.arch, "arch", "", "architecture, as in GOARCH")
	flag.StringVar(&w.version, "version", "", "version of Halorun")
	flag.StringVar(&w.source, "source", "", "root of the repository")
	flag.StringVar(&w.program, "program", "", "path of halorun without the suffix; the other programs lie beside it")
	flag.StringVar(&w.suffix, "suffix", "", "end of the programs' names, such as -linux-arm64")
	flag.BoolVar(&w.editable, "editable", false, "import the Python package from the repository")
	flag.BoolVar(&w.sdist, "sdist", false, "write only the file PKG-INFO, for a source archive")
	out := flag.String("out", "", "folder for the wheel")
	flag.Parse()
	if err := w.write(*out); err != nil {
		fmt.Fprintf(os.Stderr, "make the wheel for %s: %v\n", w.arch, err)
		os.Exit(1)
	}
}

// write writes the wheel into a folder and prints its path.
func (w wheel) write(folder string) error {
	project, err := pyproject.Read()
	if err != nil {
		return err
	}
	metadata := project.Metadata(w.version)
	if w.sdist {
		return os.WriteFile(filepath.Join(folder, "PKG-INFO"), metadata, 0o666)
	}

	machine, ok := machines[w.arch]
	if !ok {
		return fmt.Errorf("unsupported architecture; use one of %s", slices.Sorted(maps.Keys(machines)))
	}
	name := project.Name + "-" + w.version
	sources, err := w.sources(name)
	if err != nil {
		return err
	}
	var content bytes.Buffer
	a := archive{zip: zip.NewWriter(&content)}
	for _, to := range slices.Sorted(maps.Keys(sources)) {
		data, err := os.ReadFile(sources[to])
		if err != nil {
			return err
		}
		a.add(to, data)
	}
	if w.editable {
		a.add("halorun.pth", []byte(w.source+"/packaging/python\n"))
	}
	var tags []string
	description := "Wheel-Version: 1.0\nGenerator: halorun\nRoot-Is-Purelib: false\n"
	for _, platform := range platforms {
		tags = append(tags, platform+"_"+machine)
		description += "Tag: py3-none-" + platform + "_" + machine + "\n"
	}
	a.add(name+".dist-info/METADATA", metadata)
	a.add(name+".dist-info/WHEEL", []byte(description))
	if err := a.close(name + ".dist-info/RECORD"); err != nil {
		return err
	}
	path := filepath.Join(folder, name+"-py3-none-"+strings.Join(tags, ".")+".whl")
	if err := os.WriteFile(path, content.Bytes(), 0o666); err != nil {
		return err
	}
	fmt.Println(path)
	return nil
}

// sources returns the files to copy, by their names in the wheel.
func (w wheel) sources(name string) (map[string]string, error) {
	sources := map[string]string{
		name + ".dist-info/licenses/LICENSE":             filepath.Join(w.source, "LICENSE"),
		name + ".dist-info/licenses/THIRD-PARTY-NOTICES": w.program + w.suffix + ".notices",
	}
	for _, kind := range []string{"", "-rank", "-codec"} {
		sources[name+".data/scripts/halorun"+kind] = w.program + kind + w.suffix
	}
	if w.editable {
		return sources, nil
	}
	folder := filepath.Join(w.source, "packaging/python/halorun")
	entries, err := os.ReadDir(folder)
	for _, entry := range entries {
		if filepath.Ext(entry.Name()) == ".py" || entry.Name() == "py.typed" {
			sources["halorun/"+entry.Name()] = filepath.Join(folder, entry.Name())
		}
	}
	return sources, err
}

// archive lists the checksum of each file that it gets, and keeps its first error for close.
type archive struct {
	zip    *zip.Writer
	record []byte
	err    error
}

func (a *archive) add(name string, data []byte) {
	if a.err != nil {
		return
	}
	sum := sha256.Sum256(data)
	a.record = fmt.Appendf(a.record, "%s,sha256=%s,%d\n", name, base64.RawURLEncoding.EncodeToString(sum[:]), len(data))
	mode := fs.FileMode(0o644)
	if strings.Contains(name, ".data/scripts/") {
		mode = 0o755
	}
	header := &zip.FileHeader{Name: name, Method: zip.Deflate, Modified: time.Date(2000, 1, 1, 0, 0, 0, 0, time.UTC)}
	header.SetMode(mode)
	file, err := a.zip.CreateHeader(header)
	if err == nil {
		_, err = file.Write(data)
	}
	a.err = err
}

// close adds the list of checksums, which names itself without one.
func (a *archive) close(record string) error {
	a.add(record, fmt.Appendf(slices.Clone(a.record), "%s,,\n", record))
	if a.err != nil {
		return a.err
	}
	return a.zip.Close()
}
