package pythonenv

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"halorun/internal/secret"
)

// installer fills a prefix by running uv. It works in steps, each of which keeps the versions before it if it can:
// first uv's locks, then what the user requires, and last Halorun's own packages. Those would otherwise
// take part in the choice: the newest NumPy would lead to an old Numba.
type installer struct {
	Needs
	lock         *Lock
	head         Interpreter
	work, prefix string
	env          []string // for uv
	earlier      string   // a folder with which the prefix begins, or ""
	mayUpgrade   bool     // the versions there stay only if they still fit

	steps   [][]string        // arguments of 'uv pip install'
	project []string          // the arguments that give uv the user's [tool.uv]
	names   []string          // pairs of a temporary name and the user's
	unbuilt []string          // packages of which only wheels are taken
	wanted  map[string]string // the version that each package had first
	notices []string

	began   time.Time
	own     string // the folder of a project without a lock, if its own code is among the steps
	leftOut string // that folder, if it cannot be built
}

var failedBuild = regexp.MustCompile("Failed to (?:download and )?build `([\\w.-]+)==([^`]+)`")

// install sets the lock's Versions and Notices, and packs the local packages.
func (i *installer) install(ctx context.Context) error {
	i.prefix = i.work + "/prefix"
	i.head, _ = Probe(ctx, i.Python+":python3") // otherwise uv looks for one
	i.began, i.lock.Partial = time.Now(), ""
	if err := cmp.Or(i.keepProjectsClean(), i.plan(ctx)); err != nil {
		return err
	}
	i.wanted = make(map[string]string)
	var first error
	for {
		err := i.try(ctx)
		if err == nil {
			break
		}
		if i.isOwnFault(err) {
			i.leftOut, i.own, i.steps = i.own, "", nil
			i.lock.Partial = fmt.Sprintf("the project in %s cannot be built, so the job gets only its dependencies; "+
				"'uv build' shows why; for a folder of scripts, set package = false in [tool.uv]", i.leftOut)
			if err := i.plan(ctx); err != nil {
				return err
			}
			continue
		}
		first = cmp.Or(first, err)
		failed := failedBuild.FindStringSubmatch(err.Error())
		if failed == nil || slices.Contains(i.unbuilt, failed[1]) {
			return first
		}
		i.want(failed[1], failed[2])
		i.unbuilt = append(i.unbuilt, failed[1])
	}

	i.lock.Versions = make(map[string]string)
	var others []string
	for _, p := range i.installed() {
		i.lock.Versions[p.name] = p.version
		if wanted := i.wanted[normal(p.name)]; wanted != "" && wanted != p.version && !isLocal(p.text(addressName)) {
			others = append(others, fmt.Sprintf("%s %s instead of %s", normal(p.name), p.version, wanted))
		}
	}
	if len(others) > 0 {
		why := "its other requirements exclude that"
		if len(i.unbuilt) > 0 {
			why = fmt.Sprintf("this machine cannot build %s for %v", strings.Join(i.unbuilt, ", "), i.lock.Platform)
		}
		i.notices = append(i.notices, fmt.Sprintf("the job takes %s, since %s", strings.Join(others, ", "), why))
	}
	if i.lock.Notices == nil {
		i.lock.Notices = i.notices
	}

	var err error
	if i.lock.Apart {
		err = i.packLocal(ctx)
	}
	if i.earlier == "" {
		i.lock.Wheels = i.wheels(i.lock.locked())
	}
	return err
}

// isOwnFault reports whether the build backend of a project without a lock has refused the project itself.
func (i *installer) isOwnFault(err error) bool {
	address := url.URL{Scheme: "file", Path: i.own}
	refused := regexp.QuoteMeta(address.String()) + "/?`.{0,40}(build backend returned an error|Expected a Python module)"
	isUnlocked := i.own != "" && sourceOf(i.File).lock == ""
	return isUnlocked && !slices.Contains(i.env, offline) && regexp.MustCompile(refused).MatchString(err.Error())
}

// cleanBuilds runs at the start of each build backend. It gives setuptools other folders than those in the project, which
// may be read-only, and from whose folder build it would take old modules. A source archive needs its own egg-info.
const cleanBuilds = `import os, tempfile
if not os.path.exists("PKG-INFO"):
    own = tempfile.mkdtemp(dir=os.path.dirname(__file__))
    os.environ["DIST_EXTRA_CONFIG"] = own + "/setup.cfg"
    with open(own + "/setup.cfg", "w") as config:
        config.write(f"[build]\nbuild_base = {own}\n[egg_info]\negg_base = {own}\n" + os.environ.get("HALORUN_SETUP", ""))
`

// keepProjectsClean makes all builds leave their folders unchanged.
func (i *installer) keepProjectsClean() error {
	site := i.work + "/site"
	i.env = append(slices.Clip(i.env), "PYTHONDONTWRITEBYTECODE=1", strings.TrimSuffix("PYTHONPATH="+site+":"+os.Getenv("PYTHONPATH"), ":"))
	return cmp.Or(os.MkdirAll(site, 0o700), os.WriteFile(site+"/sitecustomize.py", []byte(cleanBuilds), 0o600))
}

func (i *installer) want(name, version string) {
	i.wanted[normal(name)] = cmp.Or(i.wanted[normal(name)], version)
}

// try runs all steps in a new prefix.
func (i *installer) try(ctx context.Context) error {
	err := cmp.Or(os.RemoveAll(i.prefix), os.RemoveAll(i.work+"/local"))
	if _, missing := os.Stat(i.earlier); missing == nil {
		err = cmp.Or(err, os.CopyFS(i.prefix, os.DirFS(i.earlier)))
	}
	if err != nil {
		return err
	}
	for _, step := range i.steps {
		before := i.installed()
		if _, err := i.pip(ctx, append(step, "--quiet")...); err != nil {
			if failedBuild.MatchString(err.Error()) {
				chosen, _ := i.pip(ctx, append(step, "--dry-run")...) // only the notice needs it
				for _, p := range regexp.MustCompile(`(?m)^ \+ (\S+)==(\S+)`).FindAllStringSubmatch(chosen, -1) {
					i.want(p[1], p[2])
				}
			}
			return err
		}

		refreshed := make(map[string]bool)
		for { // a package that is built again may require further ones
			added := slices.DeleteFunc(i.installed(), func(p installedPackage) bool { return refreshed[p.name] || slices.Contains(before, p) })
			if len(added) == 0 {
				break
			}
			if err := i.checkBuilt(added); err != nil {
				return err
			}
			if err := i.refresh(ctx, step, added); err != nil {
				return err
			}
			for _, p := range added {
				refreshed[p.name] = true
			}
		}
	}
	return nil
}

// checkBuilt notes the versions, and fails as uv does if the head has built what the hosts cannot run.
func (i *installer) checkBuilt(added []installedPackage) (err error) {
	for _, p := range added {
		i.want(p.name, p.version)
		if strings.Contains(p.text("WHEEL"), "-linux_") && !i.lock.Runs(i.head.Platform) && !slices.Contains(i.unbuilt, p.name) {
			err = fmt.Errorf("uv: Failed to build `%s==%s` for %v, since this machine has %v; start the job on a machine like the hosts",
				p.name, p.version, i.lock.Platform, i.head.Platform)
		}
	}
	return err
}

// refresh installs the packages from the head's own files again. uv's cache misses changed modules and wheels.
func (i *installer) refresh(ctx context.Context, step []string, added []installedPackage) (err error) {
	versions := make(map[string]string)
	for _, p := range added {
		if !isLocal(p.text(addressName)) {
			versions[p.name] = p.version
		}
	}
	var wheels []string
	for file := range i.wheels(versions) {
		if name, _, _ := strings.Cut(file, "-"); strings.HasSuffix(file, ".whl") {
			wheels = append(wheels, "--reinstall-package", name)
		}
	}
	if wheels != nil {
		_, err = i.pip(ctx, slices.Concat(step, wheels)...)
	}

	for _, p := range added {
		if err == nil && versions[p.name] == "" {
			err = i.rebuild(ctx, step, p)
		}
	}
	return err
}

// rebuild builds a local package that uv may have taken from its cache.
func (i *installer) rebuild(ctx context.Context, step []string, p installedPackage) error {
	own := *i
	if i.lock.Apart { // debug information names uv's temporary folders, so each build would count as an edit
		own.env = append(own.env, "LDFLAGS=-Wl,-S "+os.Getenv("LDFLAGS"))
	}
	build := func(options string) error {
		own.env = append(own.env, "HALORUN_SETUP="+options)
		_, err := own.pip(ctx, append(step, "--reinstall-package", p.name)...)
		return err
	}

	// setuptools refuses to choose among folders, such as a job's OUTPUT. Then its earlier choice holds, as for 'uv run'.
	err := build("")
	if top := strings.TrimSpace(p.text("top_level.txt")); err != nil && top != "" && strings.Contains(err.Error(), "Multiple top-level") {
		return build(fmt.Sprintf("[options]\npy_modules = %s\npackages = find_namespace:\n[options.packages.find]\ninclude = %[1]s, %[1]s.*\n", top))
	}
	return err
}

// installedPackage has the name and the version from its folder NAME-VERSION.dist-info.
type installedPackage struct {
	name, version, folder string
	written               time.Time // shows that a later step has installed it again
}

func (p installedPackage) text(file string) string { return textOf(p.folder + "/" + file) }

func (i *installer) installed() (all []installedPackage) {
	folders, _ := fs.Glob(os.DirFS(i.prefix), "lib*/python3*/site-packages/*.dist-info") // the pattern is valid
	for _, folder := range folders {
		name, version, _ := strings.Cut(strings.TrimSuffix(filepath.Base(folder), ".dist-info"), "-")
		folder = filepath.Join(i.prefix, folder)
		if info, err := os.Stat(folder); err == nil {
			all = append(all, installedPackage{name, version, folder, info.ModTime()})
		}
	}
	return all
}

// normal returns the name of a package as an index has it.
func normal(name string) string {
	return strings.ReplaceAll(strings.ReplaceAll(strings.ToLower(name), "_", "-"), ".", "-")
}

func (i *installer) pip(ctx context.Context, step ...string) (string, error) {
	args := []string{"pip", "install", "--prefix", i.prefix, "--python-platform", i.lock.target(), "--python-version", i.lock.version()}
	for _, name := range i.unbuilt {
		args = append(args, "--only-binary", name)
	}
	return i.uv(ctx, "", slices.Concat(args, i.project, step)...)
}

// uv runs in a folder, or for "" in the current one. Its error is one line.
func (i *installer) uv(ctx context.Context, folder string, args ...string) (string, error) {
	program, err := exec.LookPath("uv")
	if err != nil { // its installers put it here, which the PATH of 'ssh HEAD COMMAND' lacks
		program, err = exec.LookPath(os.Getenv("HOME") + "/.local/bin/uv")
	}
	if err != nil {
		return "", errors.New("uv is not in this machine's PATH; install it with 'pipx install uv' or 'curl -LsSf https://astral.sh/uv/install.sh | sh'")
	}
	args = append(args, "--color=never", "--no-python-downloads")
	if i.head.Path != "" {
		args = append(args, "--python", i.head.Path)
	}
	uv := exec.CommandContext(ctx, program, args...)
	uv.Dir, uv.WaitDelay = folder, time.Second
	uv.Env = slices.Concat(uv.Environ(), i.env, []string{"UV_NO_EDITABLE=1"}) // hosts do not have the head's folders
	out, err := uv.CombinedOutput()
	if err == nil {
		return string(out), nil
	}
	why := strings.NewReplacer(append(i.names, "error: ", "", "\n  cause:", ":")...).Replace(string(out))
	why = strings.TrimSuffix(secret.Hide(strings.Join(strings.Fields(why), " ")), ".")
	return "", fmt.Errorf("uv cannot get wheels for %v: %.700s; check the requirements and the index", i.lock.Platform, cmp.Or(why, err.Error()))
}
