package sent

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"halorun/internal/files"
	"halorun/internal/platform"
	"halorun/internal/pythonenv"
)

const (
	// FolderVariable names the folder that has each Root: by its relative path if it lies in Set.Dir, and
	// otherwise by its last name.
	FolderVariable = "HALORUN_SEND_DIR"
	// RootVariable tells ranks what precedes the head's absolute paths on their host. It is empty in place.
	RootVariable = "HALORUN_SEND_ROOT"
)

// Set describes the files of a job. Its paths are absolute and clean, as on the head.
type Set struct {
	Dir     string   `json:"dir"`   // the working directory, without links
	Inode   int64    `json:"inode"` // of Dir
	Roots   []Root   `json:"roots"` // sorted by path, like Files
	Files   []File   `json:"files"`
	Folders []string `json:"folders"` // among the Roots and in them
	Code    []string `json:"code"`    // the job's Python files, which travel in its description

	Environment []File `json:"environment,omitempty"` // among the Files: the archive of a Python environment, then its local packages
	Python      string `json:"python,omitempty"`      // the job's interpreter, if it is among the Files

	Lock       *pythonenv.Lock `json:"-"` // of an Environment from Resolve
	NotForHead bool            `json:"-"` // the head uses another Environment
}

// Root is a path that the user has named.
type Root struct {
	Path     string `json:"path"`
	Absolute bool   `json:"absolute"` // as it was named
}

// File is a regular file.
type File struct {
	Path       string `json:"path"`
	Size       int64  `json:"size"`
	Sum        string `json:"sum"` // SHA-256
	Executable bool   `json:"executable"`
	Stamp      string `json:"stamp"` // differs after any change, and for any copy
}

// stampOf leaves out the device, which differs between the clients of a network file system.
func stampOf(info fs.FileInfo) string {
	st := info.Sys().(*syscall.Stat_t)
	return fmt.Sprint(st.Ino, st.Size, info.ModTime().UnixNano(), platform.ChangeTime(info).UnixNano())
}

func inodeOf(path string) int64 {
	info, err := os.Stat(path)
	if err != nil {
		return -1
	}
	return int64(info.Sys().(*syscall.Stat_t).Ino)
}

// isInPlace reports whether this host has the very file that was summed.
func (f File) isInPlace() bool {
	info, err := files.Stat(f.Path)
	return err == nil && stampOf(info) == f.Stamp
}

// Unchanged returns an error if the content of one of the files on this host differs. It renews the stamps of
// files that were only touched.
func Unchanged(all []File) error {
	for i, f := range all {
		info, err := files.Stat(f.Path)
		if err == nil && (stampOf(info) == f.Stamp || f.isAt(f.Path, io.Discard)) {
			all[i].Stamp = stampOf(info)
			continue
		}
		return changedError(f)
	}
	return nil
}

func changedError(f File) error {
	return fmt.Errorf("the sent file %s has changed since the job was started", f.Path)
}

// isAt reports whether path has the file's content, which it also writes to progress.
func (f File) isAt(path string, progress io.Writer) bool {
	info, err := os.Stat(path)
	if err != nil || !info.Mode().IsRegular() || info.Size() != f.Size {
		return false
	}
	sum, err := sumOf(path, f.Size, progress)
	return err == nil && sum == f.Sum
}

// sumOf returns the checksum of the first bytes of a file. An error of progress ends it.
func sumOf(path string, size int64, progress io.Writer) (string, error) {
	file, err := os.Open(path)
	if err != nil {
		return "", err
	}
	defer file.Close()
	return copySummed(progress, file, size)
}

// piece is how many bytes are copied at once.
const piece = 256 << 10

func copySummed(to io.Writer, from io.Reader, size int64) (string, error) {
	h := sha256.New()
	n, err := io.CopyBuffer(io.MultiWriter(h, to), io.LimitReader(from, size), make([]byte, min(piece, size+1)))
	if err == nil && n < size {
		err = io.ErrUnexpectedEOF
	}
	return hex.EncodeToString(h.Sum(nil)), err
}

// within reports whether path is dir or lies in it.
func within(dir, path string) bool {
	return path == dir || strings.HasPrefix(path, strings.TrimSuffix(dir, "/")+"/")
}

// name returns a path as users know it: relative if it lies in the working directory.
func (s *Set) name(path string) string {
	if within(s.Dir, path) {
		path, _ = filepath.Rel(s.Dir, path) // both are absolute
	}
	return path
}

// filesOf returns the file at path, or the files below it.
func (s *Set) filesOf(path string) []File {
	find := func(path string) (int, bool) {
		return slices.BinarySearchFunc(s.Files, path, func(f File, path string) int { return strings.Compare(f.Path, path) })
	}
	if i, found := find(path); found {
		return s.Files[i : i+1]
	}
	path = strings.TrimSuffix(path, "/")
	first, _ := find(path + "/")
	end, _ := find(path + "0") // the byte after the slash
	return s.Files[first:end]
}

// FindPython sets Python if the interpreter with this path is one of the Files.
func (s *Set) FindPython(python string) {
	python, _ = platform.Abs(python) // "" is no file
	if named, _ := platform.Abs("."); within(named, python) {
		python = filepath.Join(s.Dir, strings.TrimPrefix(python, named))
	}
	if found := s.filesOf(python); len(found) == 1 && found[0].Path == python {
		s.Python = python
	}
}

// Imports returns the entries of sys.path with which Python finds the sent modules, packages and archives.
func (s *Set) Imports() (entries []string) {
	add := func(entry string) {
		if !slices.Contains(entries, entry) {
			entries = append(entries, entry)
		}
	}
	isModule := func(f File) bool { return slices.Contains([]string{".py", ".so"}, filepath.Ext(f.Path)) }
	for _, r := range s.Roots {
		files := s.filesOf(r.Path)
		isFile := len(files) == 1 && files[0].Path == r.Path
		switch {
		case isFile && slices.Contains([]string{".zip", ".whl", ".egg"}, filepath.Ext(r.Path)):
			add(r.Path)
		case !slices.ContainsFunc(files, isModule):
		case isFile || len(s.filesOf(filepath.Join(r.Path, "__init__.py"))) > 0:
			add(filepath.Dir(r.Path))
		case r.Path != s.Dir: // a folder of modules, or a namespace package
			add(r.Path)
			add(filepath.Dir(r.Path))
		}
	}
	if slices.ContainsFunc(s.filesOf(s.Dir), isModule) {
		add(s.Dir)
	}
	return entries
}
