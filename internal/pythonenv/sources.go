package pythonenv

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"io"
	"net/url"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"halorun/internal/platform"
)

// Source is the folder or the file from which a local package was built. Only its build backend knows which files go into it.
// So Sum covers all that a build could read, except what jobs write and what is large beside the code.
type Source struct {
	Path      string
	Installed []string // the names in the paths of the package's files, sorted
	Sum       string   // "" if it may miss a change
}

var (
	// buildCode may read any file. buildSettings name the files that a build reads.
	buildCode     = []string{"setup.py", "hatch_build.py", "pdm_build.py", "build.py", "CMakeLists.txt", "meson.build", "Cargo.toml"}
	buildSettings = []string{"pyproject.toml", "setup.cfg", "MANIFEST.in"}

	codeName   = regexp.MustCompile(`\.(py[xi]?|px[di]|[ch](pp|xx)?|cc|hh|cuh?|rs|f\d*|in|cmake|proto|so)$`)
	resultName = regexp.MustCompile(`(?i)(~|\.(tiff?|btf|png|jpe?g|jp2|webp|avif|heic|gif|bmp|p[bgpnaf]m|np[yz]|raw|nii|gz|dcm|svs|dzi|` +
		`mp4|mkv|mov|webm|csv|tsv|parquet|(geo)?jsonl?|index|prom|log|out|err))$`)
	otherFolder   = regexp.MustCompile(`^(\.|__pycache__$|node_modules$)|(\.egg-info|\.zarr|_files)$`)
	buildVariable = regexp.MustCompile(`^((C|CXX|CPP|LD|RUST)FLAGS|CC|CXX|(SETUPTOOLS|CMAKE|SKBUILD)_\w+)=`)
)

const largeSource = 1 << 20 // bytes; such a file counts by its size and time

// IsCurrent reports whether a build would give the same package again.
func (s Source) IsCurrent(ctx context.Context) bool {
	return s.Sum != "" && s.Sum == s.survey(ctx).sum()
}

// sourceOfPackage describes the source of a local package, whose build began at a time.
func sourceOfPackage(ctx context.Context, p installedPackage, began time.Time) Source {
	var address struct{ URL string }
	_ = json.Unmarshal([]byte(p.text(addressName)), &address) // without a Path, there is no Sum
	at, err := url.Parse(address.URL)
	if err != nil {
		return Source{}
	}

	s := Source{Path: at.Path}
	var modules []string
	for line := range strings.Lines(p.text("RECORD")) {
		fields := strings.Split(strings.TrimSpace(line), ",")
		s.Installed = append(s.Installed, strings.Split(fields[0], "/")...)
		if strings.HasSuffix(fields[0], ".py") {
			modules = append(modules, path.Base(fields[0])+" "+fields[len(fields)-1])
		}
	}
	slices.Sort(s.Installed)
	s.Installed = slices.Compact(s.Installed)
	return s.withSum(ctx, began, modules)
}

// withSum sets Sum, unless the source has changed since the build began, or one of the modules has come from elsewhere.
func (s Source) withSum(ctx context.Context, began time.Time, modules []string) Source {
	v := s.survey(ctx)
	isOwn := !v.isFolder || !slices.ContainsFunc(modules, func(module string) bool { return !v.found[module] })
	if isOwn && v.latest.Before(began) {
		s.Sum = v.sum()
	}
	return s
}

// survey is one look at a Source.
type survey struct {
	Source
	settings          string // the text of the files that describe the build
	isFolder, hasCode bool
	inDoubt           bool

	facts  []byte
	found  map[string]bool // the name and size of each file
	latest time.Time       // of all changes
}

func (s Source) survey(ctx context.Context) *survey {
	v := &survey{Source: s, found: make(map[string]bool)}
	for _, name := range slices.Concat(buildCode, buildSettings) {
		text := textOf(s.Path + "/" + name)
		v.settings += strings.Replace(text, tablesOfUV(text), "", 1) // the packages there have their own Source
		v.hasCode = v.hasCode || (text != "" && slices.Contains(buildCode, name))
	}
	v.inDoubt = regexp.MustCompile(`(^|[^.\w])\.\.[/"']|parent\.parent|parents\[|pardir`).MatchString(v.settings)

	if regexp.MustCompile(`(?i)scm|vcs|versioneer|versioning|\bgit\b`).MatchString(v.settings) {
		git := exec.CommandContext(ctx, "git", "-C", s.Path, "describe", "--tags", "--long", "--always")
		v.facts, _ = git.Output() // without Git, a build has no version either
	}
	for _, variable := range slices.Sorted(slices.Values(os.Environ())) {
		if buildVariable.MatchString(variable) {
			v.facts = fmt.Appendln(v.facts, variable)
		}
	}
	st, err := os.Stat(s.Path)
	v.isFolder = err == nil && st.IsDir()
	v.add(s.Path, !v.isFolder, 0)
	return v
}

func (v *survey) sum() string {
	if v.inDoubt {
		return ""
	}
	return fmt.Sprintf("%x", sha256.Sum256(v.facts))
}

// add notes a file or a folder. inPackage means that all in it counts.
func (v *survey) add(name string, inPackage bool, depth int) {
	const deepest = 32 // links may make a loop
	st, err := os.Stat(name)
	switch {
	case err != nil:
		v.inDoubt = v.inDoubt || depth == 0 // otherwise it is a broken link, or was just removed
	case st.Mode().IsRegular():
		v.addFile(name, st)
	case st.IsDir() && depth > deepest:
		v.inDoubt = true
	case st.IsDir():
		entries, _ := os.ReadDir(name) // a build cannot read it either
		isEnvironment := func(e os.DirEntry) bool { return e.Name() == "pyvenv.cfg" || e.Name() == "conda-meta" }
		if depth > 0 && slices.ContainsFunc(entries, isEnvironment) {
			return
		}
		for _, e := range entries {
			_, isInstalled := slices.BinarySearch(v.Installed, e.Name())
			if isInstalled || v.counts(e, inPackage) {
				v.add(filepath.Join(name, e.Name()), inPackage || isInstalled, depth+1)
			}
		}
	}
}

// counts reports whether a build may read a file or a folder, of which it has installed nothing so far.
func (v *survey) counts(e os.DirEntry, inPackage bool) bool {
	name := e.Name()
	switch {
	case e.IsDir():
		return !otherFolder.MatchString(name) || (inPackage && name != "__pycache__" && name[0] != '.')
	case inPackage, codeName.MatchString(name), name == ".gitignore", slices.Contains(buildSettings, name):
		return true
	}
	return strings.Contains(v.settings, name) || (v.hasCode && name[0] != '.' && !resultName.MatchString(name))
}

func (v *survey) addFile(name string, st os.FileInfo) {
	v.found[fmt.Sprint(st.Name(), " ", st.Size())] = true
	if changed := platform.ChangeTime(st); changed.After(v.latest) {
		v.latest = changed
	}

	content := sha256.New()
	if st.Size() >= largeSource {
		fmt.Fprint(content, st.ModTime(), platform.ChangeTime(st))
	} else if f, err := os.Open(name); err == nil {
		_, _ = io.Copy(content, f) // a part gives another Sum
		f.Close()
	}
	v.facts = fmt.Appendf(v.facts, "%q %d %x %x\n", name, st.Size(), st.Mode()&0o100, content.Sum(nil))
}
