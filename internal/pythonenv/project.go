package pythonenv

import (
	"cmp"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"halorun/internal/platform"
)

// ProjectOf returns the pyproject.toml that 'uv run' would find for a script, or "" if it would use none.
func (n Needs) ProjectOf(script string) string {
	for _, s := range n.Scripts {
		if s.path == script {
			return ""
		}
	}
	here, _ := platform.Abs(".")
	for _, folder := range append(withParents(here), withParents(filepath.Dir(script))...) {
		if path := filepath.Join(folder, "pyproject.toml"); matches(`\[(project|dependency-groups|tool.uv.workspace)\]`, textOf(path)) {
			return path
		}
	}
	return ""
}

// matches reports whether a line begins with the pattern.
func matches(pattern, text string) bool {
	return regexp.MustCompile(`(?m)^\s*` + pattern).MatchString(text)
}

// tablesOfUV returns the parts of a pyproject.toml that are for uv. Other tools have keys with the same names.
func tablesOfUV(text string) string {
	return strings.Join(regexp.MustCompile(`(?m)^\[+tool\.uv.*(\n+[^[\n].*)*`).FindAllString(text, -1), "\n")
}

// array matches a TOML array that has no other arrays.
const array = `\[(?:"(?:\\.|[^"])*"|'[^']*'|#.*|[^]])*\]`

// defaultsOf returns the arguments for what 'uv run' installs beside a project's dependencies: its default groups
// and its own code. 'uv export' would know them, but would write a lock.
func (i *installer) defaultsOf(project string) (args []string, err error) {
	text := regexp.MustCompile(`(?m)(^|\s)#.*`).ReplaceAllString(textOf(project), "")
	groups := regexp.MustCompile(`\[dependency-groups\](\s*\S+\s*=\s*` + array + `)*`).FindString(text)
	ofUV := tablesOfUV(text)
	if matches(`dev-dependencies`, ofUV) {
		groups += "\ndev = []"
	}
	defaults := cmp.Or(regexp.MustCompile(`default-groups\s*=\s*(.all.|`+array+`)`).FindString(ofUV), "['dev']")
	for _, group := range regexp.MustCompile(`(?m)^\s*["']?([\w.-]+)["']?\s*=\s*\[`).FindAllStringSubmatch(groups, -1) {
		if matches(`.*(=\s*.all|["']`+normal(group[1])+`)["']`, normal(defaults)) && !isLeftOut(group[1]) {
			args = append(args, "--group", project+":"+group[1])
		}
	}

	isPackage := matches(`\[build-system\]`, text) || matches(`package\s*=\s*true`, ofUV)
	if isPackage && !matches(`package\s*=\s*false`, ofUV) && i.leftOut == "" {
		i.own = filepath.Dir(project)
		own := i.work + "/own.txt" // uv builds a folder on its command line again in each step
		address := url.URL{Scheme: "file", Path: i.own}
		args, err = append(args, "-r", own), os.WriteFile(own, []byte(address.String()), 0o600)
	}
	return args, cmp.Or(Script{project, text}.checkPython(i.lock.Platform), err)
}

// isLeftOut reports whether uv's variables exclude a default group. 'uv pip' ignores them.
func isLeftOut(group string) bool {
	isOn := func(name string) bool { return matches(`(?i)(1|t|true|y|yes|on)$`, os.Getenv(name)) }
	excluded := strings.Fields(os.Getenv("UV_NO_GROUP"))
	if isOn("UV_NO_DEV") {
		excluded = append(excluded, "dev")
	}
	isGroup := func(name string) bool { return normal(name) == normal(group) }
	return isOn("UV_NO_DEFAULT_GROUPS") || slices.ContainsFunc(excluded, isGroup)
}

// ignoreConstraints gives uv the settings of the current project without its constraints. 'uv pip' would apply
// those to a script, but 'uv run' does not.
func (i *installer) ignoreConstraints() error {
	constraints := regexp.MustCompile(`(?m)^\s*(constraint|override|exclude)-dependencies\s*=\s*` + array)
	for _, d := range settings() {
		folder, isProject := strings.CutSuffix(d.path, "/pyproject.toml")
		if isProject && constraints.MatchString(d.text) && textOf(folder+"/uv.toml") == "" {
			copied := i.work + "/settings"
			i.project = []string{"--project", copied}
			text := withAbsolutePaths(constraints.ReplaceAllString(d.text, ""), folder)
			return cmp.Or(os.MkdirAll(copied, 0o700), os.WriteFile(copied+"/pyproject.toml", []byte(text), 0o600))
		}
	}
	return nil
}
