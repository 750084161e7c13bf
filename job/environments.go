package job

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"

	"halorun/internal/notice"
	"halorun/internal/readable"
	"halorun/internal/worker"
)

// EnvironmentReport is a Python environment, and the hosts that have it.
type EnvironmentReport struct {
	Hosts   []string          `json:"hosts"`
	Python  string            `json:"python"`
	Modules map[string]string `json:"modules"` // the version of each package, or a checksum if it has none
}

// interpreter is a process that has loaded the job's Python code.
type interpreter struct {
	id      string
	host    string
	role    string // such as "rank 3"
	earlier bool   // it has worked before the job was resumed
	spare   bool   // it has only loaded the code, on a spare host
	worker.Environment
}

// pythonName stands for the interpreter among the names of modules, none of which has a space.
const pythonName = " Python"

// versions returns the versions of the modules, and of pythonName.
func (p *interpreter) versions() map[string]string {
	all := map[string]string{pythonName: p.Python}
	maps.Copy(all, p.Modules)
	return all
}

// importedOf returns one of the packages that the interpreter has imported from its usual search path, or "".
func (p *interpreter) importedOf(packages []string) string {
	for module, version := range p.Modules {
		name, _, _ := strings.Cut(module, ".")
		if version != worker.Missing && slices.Contains(packages, name) && !slices.Contains(p.Unfound, name) {
			return name
		}
	}
	return ""
}

// maxMixedWarnings limits the lines about a cluster on which every host differs.
const maxMixedWarnings = 5

// environments compares the interpreters of a job. It is safe for concurrent use.
type environments struct {
	mu     sync.Mutex
	all    []*interpreter          // the latest state of each, by the time of its first
	first  map[string]*interpreter // by name: the first interpreter that has reported it
	known  map[[2]string]bool      // names and versions that need no more warning
	warned map[[2]string]bool      // pairs of hosts
	news   chan struct{}           // closed by the next call of add
	stored json.RawMessage         // the result of marshal, until the next call of add
}

func newEnvironments() *environments {
	return &environments{
		first: make(map[string]*interpreter), known: make(map[[2]string]bool), warned: make(map[[2]string]bool),
		news: make(chan struct{}),
	}
}

// add notes the latest state of an interpreter. It returns a warning if that shows a new difference, or "".
func (e *environments) add(p *interpreter) (warning notice.Text) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if i := slices.IndexFunc(e.all, func(o *interpreter) bool { return o.id == p.id }); i >= 0 {
		e.all[i] = p
	} else {
		e.all = append(e.all, p)
	}
	close(e.news)
	e.news, e.stored = make(chan struct{}), nil
	var other *interpreter
	versions := p.versions()
	for _, name := range slices.Sorted(maps.Keys(versions)) {
		key, first := [2]string{name, versions[name]}, e.first[name]
		if first != nil && first.id != p.id && !e.known[key] {
			other = cmp.Or(other, first)
		}
		if p.spare {
			continue // a warning about a spare must not replace one about a rank
		}
		e.known[key] = true
		if first == nil || first.id == p.id {
			e.first[name] = p
		}
	}
	if other == nil || p.earlier || len(e.warned) == maxMixedWarnings {
		return ""
	}
	pair := [2]string{min(other.host, p.host), max(other.host, p.host)}
	if other.earlier {
		pair = [2]string{"", p.host}
	}
	if e.warned[pair] {
		return ""
	}
	e.warned[pair] = true
	return describeMix(other, p)
}

// describeMix returns the warning about two interpreters that differ.
func describeMix(a, b *interpreter) notice.Text {
	const most = 3
	ofA, ofB := a.versions(), b.versions()
	names := differing(ofA, ofB)
	// Versions say more than checksums.
	checksums := func(name string) int { return strings.Count(ofA[name]+ofB[name], "sha256:") }
	slices.SortStableFunc(names, func(x, y string) int { return checksums(x) - checksums(y) })
	has := func(p *interpreter, versions map[string]string) string {
		var shown []string
		for _, name := range names[:min(most, len(names))] {
			if versions[name] == worker.Missing {
				shown = append(shown, "no "+name)
			} else {
				shown = append(shown, strings.TrimSpace(name)+" "+versions[name])
			}
		}
		return fmt.Sprintf("%s on host %s (%s)", strings.Join(shown, ", "), p.host, p.role)
	}
	text := notice.Textf("Python environments differ, so OUTPUT may mix their results: %s, but %s", has(a, ofA), has(b, ofB))
	if len(names) > most {
		text += notice.Textf(", and %s (see option report)", readable.Count(len(names)-most, "more module"))
	}
	if a.earlier {
		return text + "; for a uniform result, run the job again from the beginning"
	}
	return text + "; install the same versions on all hosts, or choose an interpreter with option python"
}

// differing returns the names that have different versions, sorted. A name that only one side has is no
// difference: the other side may not have come to its import yet.
func differing(a, b map[string]string) (names []string) {
	for name, version := range a {
		if other, ok := b[name]; ok && other != version {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names
}

func (e *environments) report() []EnvironmentReport {
	e.mu.Lock()
	defer e.mu.Unlock()
	return dropMissingModules(mergeEqual(e.all))
}

// mergeEqual merges the interpreters that do not differ.
func mergeEqual(all []*interpreter) (merged []EnvironmentReport) {
	for _, p := range all {
		i := slices.IndexFunc(merged, func(m EnvironmentReport) bool { return m.Python == p.Python && differing(p.Modules, m.Modules) == nil })
		if i < 0 {
			i = len(merged)
			merged = append(merged, EnvironmentReport{Python: p.Python, Modules: make(map[string]string)})
		}
		maps.Copy(merged[i].Modules, p.Modules)
		if at, found := slices.BinarySearch(merged[i].Hosts, p.host); !found {
			merged[i].Hosts = slices.Insert(merged[i].Hosts, at, p.host)
		}
	}
	return merged
}

// dropMissingModules removes the modules that no host has. Libraries try many, such as those of
// other systems.
func dropMissingModules(all []EnvironmentReport) []EnvironmentReport {
	for _, one := range all {
		maps.DeleteFunc(one.Modules, func(name, _ string) bool {
			return !slices.ContainsFunc(all, func(o EnvironmentReport) bool { return cmp.Or(o.Modules[name], worker.Missing) != worker.Missing })
		})
	}
	return all
}

// marshal returns what the job's record keeps. e may be nil.
func (e *environments) marshal() json.RawMessage {
	if e == nil {
		return nil
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.stored == nil && len(e.all) > 0 {
		workers := slices.DeleteFunc(slices.Clone(e.all), func(p *interpreter) bool { return p.spare })
		e.stored, _ = json.Marshal(mergeEqual(workers)) // it has only texts
	}
	return e.stored
}

// restore adds what marshal has returned before the job was resumed.
func (e *environments) restore(stored json.RawMessage) {
	var earlier []EnvironmentReport
	_ = json.Unmarshal(stored, &earlier) // older records have none
	for i, one := range earlier {
		for _, host := range one.Hosts {
			e.add(&interpreter{
				id: fmt.Sprint("earlier ", i, " ", host), host: host, role: "before the job was resumed", earlier: true,
				Python: one.Python, Modules: one.Modules,
			})
		}
	}
}

// awaitRank waits until the interpreter of a rank meets a condition. It returns false when ctx ends.
func (e *environments) awaitRank(ctx context.Context, holds func(*interpreter) bool) bool {
	for {
		e.mu.Lock()
		found := slices.ContainsFunc(e.all, func(p *interpreter) bool { return !p.earlier && !p.spare && holds(p) })
		news := e.news
		e.mu.Unlock()
		if found {
			return true
		}
		select {
		case <-news:
		case <-ctx.Done():
			return false
		}
	}
}
