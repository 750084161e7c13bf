package job

import (
	"fmt"
	"testing"

	"halorun/internal/testutil/testfacts"
	"halorun/internal/worker"
)

// onHost returns an interpreter with names and versions of modules, in turn.
func onHost(host, python string, modules ...string) *interpreter {
	p := &interpreter{id: host, host: host, Environment: worker.Environment{Python: python, Modules: make(map[string]string)}}
	for i := 0; i < len(modules); i += 2 {
		p.Modules[modules[i]] = modules[i+1]
	}
	return p
}

func mustWarn(t *testing.T, e *environments, p *interpreter, facts ...string) {
	t.Helper()
	warning := e.add(p)
	if len(facts) == 0 && warning != "" || len(facts) > 0 && !testfacts.States(warning.Err(), facts...) {
		t.Errorf("%+v: %q, want %q", p, warning, facts)
	}
}

func TestEnvironmentsDiffer(t *testing.T) {
	e := newEnvironments()
	mustWarn(t, e, onHost("h1", "3.11.2", "numpy", "1.24", "winreg", worker.Missing))
	mustWarn(t, e, onHost("h2", "3.11.2", "numpy", "1.24", "late", "7.0"))
	spare := onHost("h9", "3.11.2", "numpy", "2.1")
	spare.spare = true
	mustWarn(t, e, spare, "h1", "1.24", "h9", "2.1")
	mustWarn(t, e, onHost("h3", "3.11.2", "numpy", "2.1"), "h1", "1.24", "h3", "2.1")
	mustWarn(t, e, onHost("h4", "3.11.2", "numpy", "2.1"))
	mustWarn(t, e, onHost("h5", "3.12.0", "numpy", "1.24"), "h1", "3.11.2", "h5", "3.12.0")
	mustWarn(t, e, onHost("h1", "3.11.2", "numpy", "1.24", "late", "8.0"), "late", "h2", "7.0", "h1", "8.0")
	const want = "[{[h1] 3.11.2 map[late:8.0 numpy:1.24]} {[h2] 3.11.2 map[late:7.0 numpy:1.24]} " +
		"{[h3 h4 h9] 3.11.2 map[numpy:2.1]} {[h5] 3.12.0 map[numpy:1.24]}]"
	if got := fmt.Sprint(e.report()); got != want {
		t.Errorf("the report has %s", got)
	}
	lines := 0
	for n := range 100 {
		if e.add(onHost(fmt.Sprint("n", n), fmt.Sprint("4.", n))) != "" {
			lines++
		}
	}
	if lines > maxMixedWarnings {
		t.Errorf("%d lines", lines)
	}
}

func TestEnvironmentsAfterResume(t *testing.T) {
	before, spare := newEnvironments(), onHost("h9", "3.11.2", "numpy", "2.1")
	spare.spare = true
	before.add(onHost("h1", "3.11.2", "numpy", "1.24"))
	before.add(spare)
	e := newEnvironments()
	e.restore(before.marshal())
	mustWarn(t, e, onHost("h2", "3.11.2", "numpy", "1.24"))
	mustWarn(t, e, onHost("h1", "3.11.2", "numpy", "2.1"), "1.24", "2.1")
}

// A warning names a few of the modules that both hosts have tried, and two hosts get only one.
func TestWarningAboutManyModules(t *testing.T) {
	e := newEnvironments()
	e.add(onHost("h1", "3.11", "a", worker.Missing, "b", "1", "c", "1", "d", "1", "e", "1", "aside", "1"))
	warning := e.add(onHost("h2", "3.11", "a", "2", "b", "2", "c", "2", "d", "2", "e", "2")).Err()
	if !testfacts.States(warning, "a", "c 2", "report") || testfacts.States(warning, "aside") {
		t.Error(warning)
	}
	mustWarn(t, e, onHost("h2", "3.11", "b", "3"))
}

func TestModuleOfOneHostIsNoDifference(t *testing.T) {
	got := differing(map[string]string{"a": "1", "b": "1", "c": "1"}, map[string]string{"b": "1", "c": "2"})
	if fmt.Sprint(got) != "[c]" {
		t.Errorf("%q differ", got)
	}
}
