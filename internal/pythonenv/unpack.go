package pythonenv

import (
	"archive/tar"
	"bufio"
	"cmp"
	"debug/elf"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"runtime"
	"strings"
	"syscall"
)

// refusal says why a whole archive cannot be used.
type refusal string

func (r refusal) Error() string { return string(r) }

// Unpack writes the files of an archive into an empty folder, and none outside it. An error of the
// disk wraps its syscall.Errno.
func Unpack(archive *io.SectionReader, prefix string) error {
	root, err := os.OpenRoot(prefix)
	if err != nil {
		return err
	}
	defer root.Close()

	u := unpacker{root: root, made: make(map[string]bool), content: bufio.NewReaderSize(nil, 256<<10)}
	err = eachEntry(archive, u.add)
	errno, ofDisk := errors.AsType[syscall.Errno](err)
	entriesClash := errno == syscall.ENOTDIR || errno == syscall.EEXIST || errno == syscall.ENOENT
	if err == nil || errors.As(err, new(refusal)) || (ofDisk && !entriesClash) {
		return err
	}
	return fmt.Errorf("it is damaged, or not an archive (%v); make it again with conda-pack or venv-pack", err)
}

type unpacker struct {
	root    *os.Root
	made    map[string]bool // names
	content *bufio.Reader
}

func (u unpacker) add(h *tar.Header, content io.Reader) error {
	name := path.Clean(h.Name)
	leaves := refusal(fmt.Sprintf("its entry %.200q leads out of its folder; make it again with conda-pack or venv-pack", h.Name))
	if !filepath.IsLocal(name) || (h.Typeflag == tar.TypeLink && !filepath.IsLocal(h.Linkname)) {
		return leaves
	}

	// Symbolic links may lead anywhere, as that of a venv's interpreter does. The root follows none
	// that leaves it.
	err := u.create(name, h, content)
	onDisk := errors.As(err, new(*fs.PathError)) || errors.As(err, new(*os.LinkError))
	if onDisk && !errors.As(err, new(syscall.Errno)) {
		return leaves
	}
	return err
}

func (u unpacker) create(name string, h *tar.Header, content io.Reader) error {
	folder := path.Dir(name)
	if h.Typeflag == tar.TypeDir {
		folder = name
	}
	if !u.made[folder] {
		if err := u.root.MkdirAll(folder, 0o700); err != nil {
			return err
		}
		u.made[folder] = true
	}
	if u.made[name] && h.Typeflag != tar.TypeDir { // two packages have this file, and the later one counts
		if err := u.root.Remove(name); err != nil {
			return err
		}
	}

	u.made[name] = true
	switch h.Typeflag {
	case tar.TypeSymlink:
		return u.root.Symlink(h.Linkname, name)
	case tar.TypeLink:
		return u.root.Link(h.Linkname, name)
	case tar.TypeReg, tar.TypeGNUSparse:
		return u.write(name, h, content)
	}
	return nil
}

func (u unpacker) write(name string, h *tar.Header, content io.Reader) error {
	u.content.Reset(content)
	isNumPy, _ := path.Match("lib*/*/site-packages/numpy/*/_multiarray_umath.*", name) // a venv has no interpreter
	if strings.HasPrefix(name, "bin/python") || isNumPy {
		start, _ := u.content.Peek(20)
		if other := foreignSystem(start); other != "" {
			return refusal(fmt.Sprintf("it is for %s, but this host has Linux on %s; pack it on a system like this host", other, runtime.GOARCH))
		}
	}

	f, err := u.root.OpenFile(name, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600|fs.FileMode(h.Mode)&0o100)
	if err != nil {
		return err
	}
	_, err = u.content.WriteTo(struct{ io.Writer }{f}) // without its ReadFrom, which would allocate a buffer for each file
	// Python takes compiled modules only if their source keeps its time.
	return cmp.Or(err, f.Close(), u.root.Chtimes(name, h.ModTime, h.ModTime))
}

// foreignSystem names the system of a program with these first bytes, unless it may run here.
func foreignSystem(start []byte) string {
	if len(start) < 20 {
		return ""
	}
	switch string(start[:4]) {
	case "\xcf\xfa\xed\xfe", "\xca\xfe\xba\xbe":
		if runtime.GOOS != "darwin" {
			return "macOS"
		}
	case elf.ELFMAG:
		machine := elf.Machine(binary.LittleEndian.Uint16(start[18:]))
		arch := cmp.Or(map[elf.Machine]string{elf.EM_X86_64: "amd64", elf.EM_AARCH64: "arm64"}[machine], machine.String())
		if arch != runtime.GOARCH {
			return "the processor " + arch
		}
	}
	return ""
}
