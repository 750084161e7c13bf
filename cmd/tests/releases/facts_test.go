package releases

import (
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
)

// facts describe the results of a release. A key names a result and its level or column, and the value
// is a shape with a checksum.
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
