package sent

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"

	"halorun/internal/pythonenv"
)

// Sums are checksums by path. They identify the files of a job, and are zero if it has none.
type Sums struct {
	Roots map[string]string `json:"paths"`
	Files map[string]string `json:"files,omitempty"` // nil beyond ListedFiles; they only tell which file has changed

	Lock *pythonenv.Lock `json:"python_lock,omitempty"` // can make the environment again
}

// ListedFiles is how many files the description of a job may list. It is written every second.
const ListedFiles = 1000

// localPackage begins the names of such Roots.
const localPackage = "the local package "

// Sums returns the checksums of a Set, which may be nil.
func (s *Set) Sums() (sums Sums) {
	if s == nil {
		return sums
	}
	sums.Roots = make(map[string]string)
	for _, r := range s.Roots {
		sums.Roots[s.name(r.Path)] = sumOfAll(s.byName(s.filesOf(r.Path)))
	}
	if len(s.Files) <= ListedFiles {
		sums.Files = s.byName(s.Files)
	}
	for i, archive := range s.Environment { // its path does not matter
		delete(sums.Files, s.name(archive.Path))
		name := "of option python-env"
		if i > 0 {
			name = localPackage + filepath.Base(archive.Path)
		}
		sums.Roots[name] = archive.Sum
		sums.Lock = s.Lock
	}
	return sums
}

func (s *Set) byName(files []File) map[string]string {
	sums := make(map[string]string)
	for _, f := range files {
		sums[s.name(f.Path)] = f.key()
	}
	return sums
}

// key names the content and the mode of a file.
func (f File) key() string {
	if f.Executable {
		return f.Sum + "+x"
	}
	return f.Sum
}

func sumOfAll(sums map[string]string) string {
	h := sha256.New()
	for _, name := range slices.Sorted(maps.Keys(sums)) {
		fmt.Fprintf(h, "%q %s\n", name, sums[name])
	}
	return hex.EncodeToString(h.Sum(nil))
}

// AddTo adds the files, if there are any, to the facts of a job's key.
func (s Sums) AddTo(facts map[string]string) {
	if len(s.Roots) > 0 {
		facts["send"] = sumOfAll(s.Roots)
	}
}

// Since returns the first difference from earlier sums, such as "the sent file w.pt has changed", or "".
func (s Sums) Since(old Sums) string {
	if s.Files != nil && old.Files != nil && !maps.Equal(s.Files, old.Files) {
		return "the sent file " + difference(old.Files, s.Files)
	}
	change := difference(old.Roots, s.Roots)
	if change == "" || strings.HasPrefix(change, localPackage) {
		return change
	}
	return "the sent path " + change
}

func difference(was, is map[string]string) string {
	names := slices.Sorted(maps.Keys(was))
	for _, name := range append(names, slices.Sorted(maps.Keys(is))...) {
		switch {
		case was[name] == is[name]:
		case was[name] == "":
			return name + " was added"
		case is[name] == "":
			return name + " was removed"
		default:
			return name + " has changed"
		}
	}
	return ""
}
