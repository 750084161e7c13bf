package pythonenv

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"io/fs"
	"maps"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"halorun/internal/platform"
	"halorun/internal/secret"
)

// Origin has checksums of what decides the versions, beside the needs and the newest releases.
type Origin struct {
	Settings string `json:"settings,omitempty"` // of uv, such as the index
	Locks    string `json:"locks,omitempty"`    // of uv; "" if there are none
}

// Origin does not run uv, which later jobs do not need.
func (n Needs) Origin() Origin {
	sum := func(all []document) string {
		if all == nil {
			return ""
		}
		h := sha256.New()
		for _, d := range all {
			fmt.Fprintf(h, "%q", secret.Hide(d.text)) // a new password is the same index
		}
		return fmt.Sprintf("%.12x", h.Sum(nil))
	}
	return Origin{sum(settings()), sum(n.locks())}
}

// document is a text that may have paths, which begin in its folder or in the current one.
type document struct{ path, text string }

// textOf returns "" for a file that cannot be read. uv reports that if it matters.
func textOf(path string) string {
	text, _ := os.ReadFile(path)
	return string(text)
}

func withParents(folder string) []string {
	if parent := filepath.Dir(folder); parent != folder {
		return append([]string{folder}, withParents(parent)...)
	}
	return []string{folder}
}

func (n Needs) locks() (all []document) {
	if s := sourceOf(n.File); s.lock != "" {
		all = append(all, document{s.lock, textOf(s.lock)})
	}
	for _, script := range n.Scripts {
		if s := sourceOf(script.path); s.lock != "" {
			all = append(all, document{s.lock, textOf(s.lock)})
		}
	}
	return all
}

// settings returns the variables and files that tell uv where to look, and what to choose.
func settings() (all []document) {
	const variables = "INDEX DEFAULT_INDEX INDEX_URL EXTRA_INDEX_URL FIND_LINKS INDEX_STRATEGY TORCH_BACKEND " +
		"EXCLUDE_NEWER RESOLUTION PRERELEASE NO_SOURCES NO_CONFIG"
	for name := range strings.FieldsSeq(variables) {
		all = append(all, document{text: os.Getenv("UV_" + name)})
	}

	paths := []string{os.Getenv("UV_CONFIG_FILE")}
	if paths[0] == "" {
		paths = []string{"/etc/uv/uv.toml", "/etc/xdg/uv/uv.toml", cmp.Or(os.Getenv("XDG_CONFIG_HOME"), os.Getenv("HOME")+"/.config") + "/uv/uv.toml"}
		here, _ := platform.Abs(".")
		for _, folder := range withParents(here) {
			paths = append(paths, folder+"/uv.toml", folder+"/pyproject.toml")
		}
	}
	ofUV := regexp.MustCompile(`(?m)^\[+tool\.uv.*(\n+[^[\n].*)*`)
	for _, path := range append(paths, strings.Fields(os.Getenv("UV_CONSTRAINT")+" "+os.Getenv("UV_OVERRIDE"))...) {
		text := textOf(path)
		if filepath.Base(path) == "pyproject.toml" {
			text = strings.Join(ofUV.FindAllString(text, -1), "\n")
		}
		if text != "" {
			all = append(all, document{path, text})
		}
	}
	return all
}

// Local returns by name a checksum of the sizes and times of the head's files that may hold these versions:
// wheels, source archives and projects. It tries each word of the requirements and settings as a path.
func (n Needs) Local(versions map[string]string) map[string]string {
	all := slices.Concat(settings(), n.locks(), n.requirements())
	for _, s := range n.Scripts {
		all = append(all, document{s.path, s.metadata})
	}
	paths := make(map[string]bool)
	words := []*regexp.Regexp{regexp.MustCompile(`[^\s"'=,;@#[]+`), regexp.MustCompile(`[^\n"']+`)}
	for _, d := range all {
		for _, word := range append(words[0].FindAllString(d.text, -1), words[1].FindAllString(d.text, -1)...) {
			if address, err := url.Parse(word); err == nil && address.Scheme == "file" {
				word = cmp.Or(address.Path, address.Opaque)
			}
			here, _ := platform.Abs(word)
			paths[here], paths[platform.Clean(filepath.Dir(d.path)+"/"+word)] = true, true
		}
	}

	l := localFiles{make(map[string]string), make(map[string]string)}
	for name, version := range versions {
		l.versions[normal(name)] = normal(version)
	}
	for _, path := range slices.Sorted(maps.Keys(paths)) {
		if filepath.IsAbs(path) {
			l.add(path)
		}
	}
	return l.sums
}

type localFiles struct{ versions, sums map[string]string }

var archiveName = regexp.MustCompile(`^(.+?)-(\d[^-]*)(-.*\.whl|\.tar\.gz|\.zip)$`)

// add takes an archive, a folder or an index of archives, or a project.
func (l localFiles) add(path string) {
	if parts := archiveName.FindStringSubmatch(filepath.Base(path)); parts != nil {
		if l.versions[normal(parts[1])] == normal(parts[2]) {
			l.stamp(parts[0], path)
		}
		return
	}
	entries, _ := os.ReadDir(path)
	isProject := len(entries) > 0 && textOf(path+"/pyproject.toml")+textOf(path+"/setup.py") != ""
	for _, e := range entries {
		name, inside := e.Name(), filepath.Join(path, e.Name())
		isPackage := l.versions[normal(strings.TrimSuffix(name, ".py"))] != ""
		if isProject && (isPackage || isOfProject(inside)) {
			l.stamp(filepath.Base(path), inside)
		} else if (isPackage && e.IsDir()) || archiveName.MatchString(name) {
			l.add(inside)
		}
	}
}

// isOfProject tells a project's code from the data and results beside it.
func isOfProject(path string) bool {
	_, err := os.Stat(path + "/__init__.py")
	return err == nil || slices.Contains([]string{"src", "pyproject.toml", "setup.py", "setup.cfg"}, filepath.Base(path))
}

func (l localFiles) stamp(name, root string) {
	_ = filepath.WalkDir(root, func(path string, _ fs.DirEntry, _ error) error {
		info, err := os.Stat(path)
		if err == nil && !info.IsDir() && !strings.HasSuffix(path, ".pyc") && !strings.Contains(path, ".egg-info/") {
			l.sums[name] = fmt.Sprintf("%.8x", sha256.Sum256(fmt.Append(nil, l.sums[name], info.Size(), info.ModTime().UnixNano())))
		}
		return nil
	})
}

// HasChanged reports whether a local file is not the one that went into a lock. One that is gone does not count.
func (n Needs) HasChanged(l Lock) bool {
	for name, sum := range n.Local(l.Versions) {
		if sum != l.Local[name] {
			return true
		}
	}
	return false
}
