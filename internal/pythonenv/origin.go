package pythonenv

import (
	"cmp"
	"crypto/sha256"
	"fmt"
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
	for _, name := range []string{"UV_NO_DEV", "UV_NO_DEFAULT_GROUPS", "UV_NO_GROUP"} {
		if value := os.Getenv(name); value != "" { // otherwise stored checksums stay valid
			all = append(all, document{text: name + "=" + value})
		}
	}

	paths := []string{os.Getenv("UV_CONFIG_FILE")}
	if paths[0] == "" {
		paths = []string{"/etc/uv/uv.toml", "/etc/xdg/uv/uv.toml", cmp.Or(os.Getenv("XDG_CONFIG_HOME"), os.Getenv("HOME")+"/.config") + "/uv/uv.toml"}
		here, _ := platform.Abs(".")
		for _, folder := range withParents(here) {
			paths = append(paths, folder+"/uv.toml", folder+"/pyproject.toml")
		}
	}
	for _, path := range append(paths, strings.Fields(os.Getenv("UV_CONSTRAINT")+" "+os.Getenv("UV_OVERRIDE"))...) {
		text := textOf(path)
		if filepath.Base(path) == "pyproject.toml" {
			text = tablesOfUV(text)
		}
		if text != "" {
			all = append(all, document{path, text})
		}
	}
	return all
}

// wheels returns by name a checksum of the size and time of the archives with these versions, in indexes that are
// folders of the head. uv does not record a package's index, so each word of the settings is tried as a path.
func (n Needs) wheels(versions map[string]string) map[string]string {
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

// add takes an archive, or a folder or an index of archives.
func (l localFiles) add(path string) {
	if parts := archiveName.FindStringSubmatch(filepath.Base(path)); parts != nil {
		if info, err := os.Stat(path); err == nil && l.versions[normal(parts[1])] == normal(parts[2]) {
			l.sums[parts[0]] = fmt.Sprintf("%.8x", sha256.Sum256(fmt.Append(nil, l.sums[parts[0]], info.Size(), info.ModTime().UnixNano())))
		}
		return
	}
	entries, _ := os.ReadDir(path)
	for _, e := range entries {
		if (e.IsDir() && l.versions[normal(e.Name())] != "") || archiveName.MatchString(e.Name()) {
			l.add(filepath.Join(path, e.Name()))
		}
	}
}

// HasChanged reports whether a lock must be built again, since a wheel was replaced or a project's defaults may be
// missing. A wheel that is gone does not count.
func (n Needs) HasChanged(l Lock) bool {
	for name, sum := range n.wheels(l.locked()) {
		if sum != l.Wheels[name] {
			return true
		}
	}
	s := sourceOf(n.File)
	return !l.Apart && s.lock == "" && filepath.Base(s.needs) == "pyproject.toml"
}
