package pythonenv

import (
	"archive/tar"
	"crypto/sha256"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"

	"halorun/internal/files"
	"halorun/internal/notice"
	"halorun/internal/platform"
)

// IsAuto reports whether a value of option python-env stands for the metadata of the job's scripts.
func IsAuto(value string) bool {
	if value != "auto" {
		return false
	}
	_, err := os.Lstat(value)
	return err != nil
}

// NamesNeeds reports whether option python-env is auto or a file that uv reads, and not an archive.
func NamesNeeds(value string) bool {
	if !slices.Contains([]string{".txt", ".in", ".lock", ".toml"}, strings.ToLower(filepath.Ext(value))) {
		return IsAuto(value)
	}
	f, info, err := files.OpenRegular(value, os.O_RDONLY)
	if err != nil {
		return false
	}
	defer f.Close()

	stop := func(*tar.Header, io.Reader) error { return fs.SkipAll }
	isArchive := eachEntry(io.NewSectionReader(f, 0, info.Size()), stop) == fs.SkipAll
	return !isArchive
}

// Needs is what uv resolves.
type Needs struct {
	Python   string   // on each host, as for Probe
	Packages []string // as in PEP 508
	File     string   // requirements, a project or a lock; or ""
	Scripts  []Script
}

// Script has the inline metadata of a Python file, as TOML.
type Script struct{ path, metadata string }

// AddScript adds the metadata of the file with an absolute path, if it has any (PEP 723).
func (n *Needs) AddScript(path string, source []byte) error {
	// Unlike plaintext.Decode, this passes the other encodings that Python reads.
	decoded, _, _ := transform.Bytes(unicode.BOMOverride(transform.Nop), source) // it has no errors
	text := strings.ReplaceAll(string(decoded), "\r\n", "\n")
	begun := len(regexp.MustCompile(`(?m)^# /// script\s*$`).FindAllString(text, -1))
	block := regexp.MustCompile(`(?m)^# /// script\n((?:#(?: .*)?\n)*?)# ///$`).FindStringSubmatch(text)
	if begun == 0 {
		return nil
	} else if begun > 1 || block == nil {
		return fmt.Errorf("%s has invalid inline metadata; write one block of comments from '# /// script' to '# ///'", path)
	}
	metadata := regexp.MustCompile(`(?m)^# ?`).ReplaceAllString(block[1], "")
	n.Scripts = append(n.Scripts, Script{path, withAbsolutePaths(metadata, filepath.Dir(path))})
	return nil
}

// withAbsolutePaths returns settings that uv can read in another folder than their own.
func withAbsolutePaths(settings, folder string) string {
	places := regexp.MustCompile(`\b(path|url|find-links)\s*=\s*(\[[^]]*|"[^"]*"|'[^']*')`)
	return places.ReplaceAllStringFunc(settings, func(setting string) string {
		return regexp.MustCompile(`"[^"]*"|'[^']*'`).ReplaceAllStringFunc(setting, func(quoted string) string {
			if quoted[1] == '/' || strings.Contains(quoted, ":") {
				return quoted
			}
			return strconv.Quote(platform.Clean(folder + "/" + quoted[1:len(quoted)-1]))
		})
	})
}

// Key changes with the needs, but not with the code of a script, nor with uv's locks.
func (n Needs) Key() string {
	h := sha256.New()
	fmt.Fprintln(h, n.Python, n.Packages)
	for _, s := range n.Scripts {
		fmt.Fprintln(h, s.metadata)
	}
	for _, d := range n.requirements() {
		fmt.Fprintf(h, "%q %q", d.path, d.text)
	}
	return fmt.Sprintf("%.12x", h.Sum(nil))
}

// Places differs if the paths in a file of requirements may lead to other packages. They begin in the current folder.
func (n Needs) Places() (places string) {
	for _, d := range n.requirements() {
		if d.text != "" && filepath.Ext(d.path) != ".toml" {
			here, _ := platform.Abs(".")
			places += here + os.ExpandEnv(d.text)
		}
	}
	return places
}

// requirements returns File and those that it includes. For a lock, it returns the file that was locked.
func (n Needs) requirements() (all []document) {
	includes := regexp.MustCompile(`(?m)^\s*(?:-[rc]|--requirement|--constraint)[ =]*(\S+)`)
	paths := []string{sourceOf(n.File).needs}
	for i := 0; i < len(paths); i++ {
		all = append(all, document{paths[i], textOf(paths[i])})
		for _, include := range includes.FindAllStringSubmatch(all[i].text, -1) {
			path := include[1]
			if !filepath.IsAbs(path) {
				path = platform.Clean(filepath.Dir(paths[i]) + "/" + path)
			}
			if !slices.Contains(paths, path) {
				paths = append(paths, path)
			}
		}
	}
	return all
}

// checkPython applies requires-python, which 'uv pip' ignores.
func (s Script) checkPython(p Platform) error {
	required := regexp.MustCompile(`(?m)^\s*requires-python\s*=\s*["'](.*?)["']`).FindStringSubmatch(s.metadata)
	if required == nil {
		return nil
	}
	for _, clause := range regexp.MustCompile(`([<>=!~]=?)\s*(\d+(?:\.\d+){0,2})(\.\*)?`).FindAllStringSubmatch(required[1], -1) {
		var want [3]int
		given, _ := fmt.Sscanf(clause[2], "%d.%d.%d", &want[0], &want[1], &want[2])
		order := slices.Compare(p.Python[:], want[:])
		if clause[3] != "" {
			order = slices.Compare(p.Python[:given], want[:given])
		}
		fails := map[string]bool{
			"<": order >= 0, "<=": order > 0, ">": order <= 0, ">=": order < 0, "==": order != 0, "!=": order == 0,
			"~=": order < 0 || !slices.Equal(p.Python[:max(0, given-1)], want[:max(0, given-1)]),
		}
		if fails[clause[1]] {
			return notice.Errorf("%s requires Python %s, but the hosts have %s; name another with option python",
				filepath.Base(s.path), required[1], p.version())
		}
	}
	return nil
}
