// Package pyproject reads the metadata of the wheel. The .deb and the .rpm share its licence.
package pyproject

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/BurntSushi/toml"
)

// Project is the table of that name (PEP 621).
type Project struct {
	Name, Description, License         string
	Classifiers, Dependencies, Dynamic []string

	Python string              `toml:"requires-python"`
	Extras map[string][]string `toml:"optional-dependencies"`
}

// Read must be called in the folder packaging. It refuses keys that the wheel would lack.
func Read() (Project, error) {
	var file struct{ Project Project }
	keys, err := toml.DecodeFile("python/pyproject.toml", &file)
	for _, key := range keys.Undecoded() {
		if err == nil && key[0] == "project" {
			err = fmt.Errorf("pyproject.toml: unknown key %s; add it to packaging/pyproject", key)
		}
	}
	return file.Project, err
}

// Metadata follows https://packaging.python.org/specifications/core-metadata/.
func (p Project) Metadata(version string) (text []byte) {
	add := func(field string, values ...string) {
		for _, value := range values {
			text = fmt.Appendf(text, "%s: %s\n", field, value)
		}
	}
	add("Metadata-Version", "2.4")
	add("Name", p.Name)
	add("Version", version)
	add("Summary", p.Description)
	add("License-Expression", p.License)
	add("License-File", "LICENSE", "THIRD-PARTY-NOTICES")
	add("Classifier", p.Classifiers...)
	add("Requires-Python", p.Python)
	add("Requires-Dist", p.Dependencies...)

	for _, extra := range slices.Sorted(maps.Keys(p.Extras)) {
		add("Provides-Extra", extra)
		for _, requirement := range p.Extras[extra] {
			library, marker, conditional := strings.Cut(requirement, ";")
			if conditional {
				marker = "(" + strings.TrimSpace(marker) + ") and "
			}
			add("Requires-Dist", fmt.Sprintf("%s; %sextra == %q", library, marker, extra))
		}
	}
	return text
}
