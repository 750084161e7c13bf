package releases

import (
	"bytes"
	"encoding/json"
	"regexp"
	"slices"
	"strings"

	"github.com/getkin/kin-openapi/openapi3"

	"halorun/cmd/tests/harness"
	"halorun/internal/testutil/testsample"
)

// This file asks a program for its facts.

var (
	commandHeading = regexp.MustCompile("^### `halorun((?: [a-z]+)+)[ `]")
	flagEntry      = regexp.MustCompile("^- `(-[^`]*)`")
	flagName       = regexp.MustCompile(`(?:^| )(--?[a-z][a-z0-9-]*)`)
	plainDefault   = regexp.MustCompile(`\(default: ([^ ;]+?)(?:; .*|, or .*)?\)$`) // one in words may be reworded
	sharedFlags    = regexp.MustCompile(`^These flags are described under halorun ([a-z ]+):(.*)`)
)

// findCommands finds the flags of each command in the manual, which is made from their
// declarations.
func findCommands(w workspace, found facts) {
	entries := make(map[string]string) // by command and flag
	command := ""
	addFlag := func(entry string) {
		for _, name := range flagName.FindAllStringSubmatch(flagEntry.FindStringSubmatch(entry)[1], -1) {
			entries[command+" "+name[1]] = entry
			found.add("", "command", command, name[1])
			if value := plainDefault.FindStringSubmatch(entry); value != nil {
				found.add(value[1], "command", command, name[1], "default")
			}
		}
	}

	commands, _, _ := strings.Cut(string(w.must("man --markdown")), "\n## Operations")
	for line := range strings.SplitSeq(commands, "\n") {
		if heading := commandHeading.FindStringSubmatch(line); heading != nil {
			command = strings.TrimSpace(heading[1])
			found.add("", "command", command)
		} else if flagEntry.MatchString(line) {
			addFlag(line)
		} else if shared := sharedFlags.FindStringSubmatch(line); shared != nil {
			for _, name := range flagName.FindAllStringSubmatch(shared[2], -1) {
				addFlag(entries[shared[1]+" "+name[1]])
			}
		}
	}
}

// findVariables finds those that the manual lists. The variables of flags follow from their names.
func findVariables(w workspace, found facts) {
	_, section, _ := strings.Cut(string(w.must("man --markdown")), "\n## Environment")
	section, _, _ = strings.Cut(section, "\n## ")
	for _, entry := range regexp.MustCompile("(?m)^- `([^`]+)`").FindAllStringSubmatch(section, -1) {
		for name := range strings.SplitSeq(entry[1], ", ") {
			found.add("", "variable", name)
		}
	}
}

func findJobFileKeys(w workspace, found facts) {
	for key := range decode[struct{ Properties map[string]any }](w, w.must("schema")).Properties {
		found.add("", "key", key)
	}
}

func findOperations(w workspace, found facts) {
	type operation struct {
		Name    string
		Aliases []string
		Params  []struct {
			Name    string
			Default json.RawMessage
			Choices []string
		}
	}
	for _, op := range decode[[]operation](w, w.must("ops --json")) {
		for _, name := range append(op.Aliases, op.Name) {
			found.add(op.Name, "operation", name)
		}
		for _, p := range op.Params {
			found.add(string(p.Default), "operation", op.Name, p.Name)
			for _, choice := range p.Choices {
				found.add("", "operation", op.Name, p.Name+"="+choice)
			}
		}
	}
}

func findStatuses(w workspace, found facts) {
	for _, line := range []string{
		"in/a.ppm x.png nosuch", "in/a.ppm x.xyz gray", "-n 0 in/a.ppm x.png gray", "in/none.ppm x.png gray",
		"in/a.ppm /dev/full --format ppm gray", "--host node1 --ssh false in/a.ppm x.png gray",
		"--timeout 1ms --inject stop:at=compute in/a.ppm x.png gray",
	} {
		status, _, _ := w.try("run --no-history --checkpoint off " + line)
		found.add(status, "status", line)
	}
}

// serve starts a server that keeps its results permanently.
func (w workspace) serve(dir string, flags ...string) *harness.Server {
	s := harness.NewServer(w.T, dir, append(flags, "-n", "1", "--keep", "876000h")...)
	s.Cmd = w.command(w.program, s.Cmd.Args[1:]...)
	s.Await()
	return s
}

func findMetrics(w workspace, found facts) {
	s := w.serve(w.TempDir())
	defer s.End()
	for range 2 { // a request is counted after its answer
		s.Must("POST", "/v1/convert?op=invert&format=png", w.Read("in/a.ppm"))
	}
	texts := map[string][]byte{"serve": s.Must("GET", "/metrics", nil)}
	if bytes.Contains(w.must("schema"), []byte(`"metrics-file"`)) {
		w.must("run --no-history -n 2 --metrics-file job.prom in/album/ counted/ invert")
		texts["run"] = w.Read("job.prom")
	}

	for command, text := range texts {
		for _, metric := range regexp.MustCompile(`# TYPE (halorun_\w+) (\w+)`).FindAllStringSubmatch(string(text), -1) {
			found.add(metric[2], "metric", command, metric[1])
		}
	}
}

// findRoutes reads the server's description, to which the tests of the server hold its answers.
func findRoutes(w workspace, found facts) {
	s := w.serve(w.TempDir())
	defer s.End()
	api, err := openapi3.NewLoader().LoadFromData(s.Must("GET", "/v1/openapi.json", nil))
	w.Check(err)

	for path, item := range api.Paths.Map() {
		for method, operation := range item.Operations() {
			found.add("", "http", method, path)
			for _, p := range slices.Concat(item.Parameters, operation.Parameters) {
				found.add("", "http", method, path, p.Value.In, p.Value.Name)
			}
		}
	}
	for name, schema := range api.Components.Schemas {
		for field := range schema.Value.Properties {
			found.add("", "http", name+"."+field)
		}
	}
}

func findPythonAPI(w workspace, found facts) {
	testsample.Need(w.T, "python:numpy", "python:cloudpickle")
	c := w.command(python, "-B", "-W", "ignore", harness.Root+"/cmd/tests/releases/testdata/importer.py")
	c.Env = append(c.Env, "PYTHONPATH="+w.source+"/packaging/python")
	c.Stderr = w.T.Output()
	out, err := c.Output()
	w.Check(err)
	for key, value := range decode[map[string]string](w, out) {
		found.add(value, "python", key)
	}
}
