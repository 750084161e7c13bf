package releases

import (
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"testing"
)

// facts are what a program may rely on. A key begins with its kind, as in "command run --np". The
// value is a default, a type or a checksum, or is empty.
type facts map[string]string

func (f facts) add(value any, key ...string) { f[strings.Join(key, " ")] = fmt.Sprint(value) }

// promised returns the facts that a release has added.
func (w workspace) promised(r release) facts {
	table, err := os.ReadFile(r.table())
	w.Check(err)
	all := facts{}
	for line := range strings.Lines(string(table)) {
		key, value, _ := strings.Cut(strings.TrimSuffix(line, "\n"), "\t")
		all[key] = value
	}
	return all
}

// mustKeep checks that found has each fact that begins with prefix, from this release and all
// earlier ones.
func (w workspace) mustKeep(prefix string, found facts) {
	w.Helper()
	count := 0
	for _, r := range releases()[:w.number()] {
		promised := w.promised(r)
		for _, key := range slices.Sorted(maps.Keys(promised)) {
			if !strings.HasPrefix(key, prefix) {
				continue
			}
			count++
			if value, ok := found[key]; !ok {
				w.Errorf("%s: %s is gone", r.table(), key)
			} else if value != promised[key] {
				w.Errorf("%s: %s was %q, and is %q", r.table(), key, promised[key], value)
			}
		}
	}
	if count == 0 {
		w.Errorf("no table has a fact that begins with %q", prefix)
	}
}

// surfaces lists the kinds of facts, apart from results. Each has the number of its first release.
var surfaces = []struct {
	kind  string
	since int
	find  func(workspace, facts)
}{
	{"command", 1, findCommands},
	{"variable", 1, findVariables},
	{"key", 1, findJobFileKeys},
	{"operation", 1, findOperations},
	{"status", 1, findStatuses},
	{"metric", 2, findMetrics},
	{"http", 2, findRoutes},
	{"go", 2, findGoAPI},
	{"python", 4, findPythonAPI},
	{"json", 6, findJSONFields}, // earlier releases have fewer fields, in types with other names
}

func TestSurfaces(t *testing.T) {
	t.Parallel()
	w := leftBy(t, slices.Max(releases()))
	for _, s := range surfaces {
		w.subtest(s.kind, func(w workspace) {
			found := facts{}
			s.find(w, found)
			w.mustKeep(s.kind+" ", found)
		})
	}
}
