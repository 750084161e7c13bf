package pythonenv

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

// source is a file that names packages.
type source struct {
	needs string // a script, pyproject.toml or requirements; "" for pylock.toml
	lock  string // or "" if there is none
}

func sourceOf(path string) source {
	folder, name := filepath.Split(path)
	switch {
	case name == "uv.lock":
		return source{folder + "pyproject.toml", path}
	case name == "pyproject.toml":
		return source{path, projectLock(filepath.Clean(folder))}
	case strings.HasSuffix(name, ".py.lock"):
		return source{strings.TrimSuffix(path, ".lock"), path}
	case strings.HasSuffix(name, ".py") && textOf(path+".lock") != "":
		return source{path, path + ".lock"}
	case strings.HasPrefix(name, "pylock.") && strings.HasSuffix(name, ".toml"):
		return source{"", path}
	}
	return source{path, ""}
}

// projectLock returns the uv.lock of a project or of its workspace, or "".
func projectLock(project string) string {
	for _, folder := range withParents(project) {
		applies := folder == project || strings.Contains(textOf(folder+"/pyproject.toml"), "tool.uv.workspace")
		if applies && textOf(folder+"/uv.lock") != "" {
			return folder + "/uv.lock"
		}
	}
	return ""
}

// plan sets the steps, and writes their files.
func (i *installer) plan(ctx context.Context) error {
	var pins []byte
	plain := regexp.MustCompile(`^\w[\w.]*==[\w.+!]+$`)
	for name, version := range i.lock.locked() {
		pins = fmt.Appendln(pins, plain.FindString(name+"=="+version))
	}
	pinned := i.work + "/locked.txt"
	if err := os.WriteFile(pinned, pins, 0o600); err != nil {
		return err
	}

	// An unfinished job keeps its versions, whatever the user has locked since.
	obeys := i.lock.Locks == i.Origin().Locks
	var required []string
	add := func(s source, requirements string) (err error) {
		complete := false
		onlyInLock := s.needs == "" && i.lock.Local != nil
		if s.lock != "" && (obeys || onlyInLock) {
			complete, err = i.addLock(ctx, s)
		}
		if !complete || !obeys {
			required = append(required, "-r", requirements)
			if i.lock.Apart && filepath.Base(s.needs) == "pyproject.toml" {
				defaults, failed := i.defaultsOf(s.needs)
				required, err = append(required, defaults...), cmp.Or(err, failed)
			}
		}
		if filepath.Base(requirements) == "pyproject.toml" && strings.Contains(textOf(requirements), "tool.uv") && i.project == nil {
			i.project = []string{"--project", filepath.Dir(requirements)}
		}
		return err
	}
	if s := sourceOf(i.File); i.File != "" {
		if err := add(s, cmp.Or(s.needs, pinned)); err != nil {
			return err
		}
	}
	for number, s := range i.Scripts {
		project, err := i.asProject(s, fmt.Sprint("halorun-script-", number))
		if err == nil {
			err = add(sourceOf(s.path), project)
		}
		if err != nil {
			return err
		}
	}

	constraint := []string{"--constraint", pinned}
	if i.mayUpgrade {
		constraint = nil
	}
	if required != nil {
		i.steps = append(i.steps, slices.Concat(constraint, required))
	}
	if i.Packages != nil {
		i.steps = append(i.steps, slices.Concat(constraint, required, i.Packages))
	}
	if i.lock.Apart && i.Scripts != nil && i.project == nil {
		return i.ignoreConstraints()
	}
	return nil
}

// asProject returns a pyproject.toml for a script, since 'uv pip' ignores a script's own [tool.uv].
func (i *installer) asProject(s Script, name string) (string, error) {
	project := filepath.Join(i.work, name, "pyproject.toml")
	i.names = append(i.names, project, filepath.Base(s.path), name, filepath.Base(s.path))
	text := fmt.Appendf(nil, "[project]\nname = %q\nversion = '0'\n%s", name, s.metadata)
	return project, cmp.Or(s.checkPython(i.lock.Platform), os.MkdirAll(filepath.Dir(project), 0o700), os.WriteFile(project, text, 0o600))
}

// addLock adds the step that installs a lock, and reports whether that has all that the source needs.
func (i *installer) addLock(ctx context.Context, s source) (complete bool, err error) {
	if s.needs == "" {
		i.steps = append(i.steps, []string{"-r", s.lock})
		return true, nil
	}
	exported := fmt.Sprintf("%s/pylock.%d.toml", i.work, len(i.steps))
	i.steps = append(i.steps, []string{"-r", exported})
	i.names = append(i.names, exported, filepath.Base(s.lock), "`uv.lock`", filepath.Base(s.lock))

	folder, name := filepath.Split(s.needs)
	args, update := []string{"export", "--quiet", "--no-editable", "--output-file", exported}, "uv lock"
	if name != "pyproject.toml" {
		args, update = append(args, "--script", s.needs), "uv lock --script "+name
	}
	if _, err = i.uv(ctx, folder, append(args, "--locked")...); err == nil {
		return true, nil
	}
	state := "may be out of date, since uv cannot check it"
	if strings.Contains(err.Error(), "needs to be updated") {
		state = "is out of date"
	}
	i.notices = append(i.notices, fmt.Sprintf("%s %s; the job keeps its versions where they still fit; update it with '%s'",
		filepath.Base(s.lock), state, update))
	_, err = i.uv(ctx, folder, append(args, "--frozen")...)
	return false, err
}
