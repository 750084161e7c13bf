package listing

import (
	"fmt"
	"path"
	"slices"
	"strings"

	"halorun/internal/storage"
)

// Exclusions are patterns of paths to leave out, as restic has them. The zero value has none.
type Exclusions struct {
	patterns []exclusion
	dir      string // the working folder
}

type exclusion struct {
	parts   []string
	negated bool
}

// ParseExclusions ignores empty patterns.
func ParseExclusions(patterns []string) (e Exclusions, _ error) {
	e.dir, _ = storage.Abs(".") // without it, relative paths cannot be listed
	for _, given := range patterns {
		text, negated := strings.CutPrefix(given, "!")
		if text == "" {
			continue
		}
		if text = storage.Clean(text); strings.HasPrefix(text, "../") {
			text = storage.Join(e.dir, text)
		}
		parts := strings.Split(path.Clean(text), "/")
		for _, part := range parts {
			if _, err := path.Match(part, ""); err != nil {
				return e, fmt.Errorf(`%.200q: invalid pattern; write \[ for a bracket, and \\ for a backslash`, given)
			}
		}
		e.patterns = append(e.patterns, exclusion{slices.Insert(parts, 0, "**"), negated})
	}
	return e, nil
}

// Any reports whether there are patterns.
func (e Exclusions) Any() bool { return e.patterns != nil }

// Has reports whether a path is left out. name is its end below INPUT; the folders above that never are.
func (e Exclusions) Has(file, name string) bool {
	if !e.Any() {
		return false
	}
	if !storage.IsAddress(file) {
		file = storage.Clean(within(e.dir, file))
	}
	names := strings.Split(path.Clean(file), "/")
	excluded := make([]bool, len(names)+1)
	for _, p := range e.patterns {
		for n, ok := range p.reach(names) {
			if ok {
				excluded[n] = !p.negated
			}
		}
	}
	return slices.Contains(excluded[max(0, len(names)-strings.Count(name, "/")):], true)
}

// reach reports for each n whether the pattern matches the first n names. Only the root has an empty name.
func (p exclusion) reach(names []string) []bool {
	reached := make([]bool, len(names)+1)
	reached[0] = true
	for _, part := range p.parts {
		next := make([]bool, len(reached))
		next[0] = part == "**" && reached[0]
		for n, name := range names {
			if part == "**" {
				next[n+1] = next[n] || reached[n+1]
			} else {
				next[n+1] = reached[n] && matches(part, name)
			}
		}
		reached = next
	}
	return reached
}
