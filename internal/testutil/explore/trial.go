package main

import (
	"fmt"
	"os"
	"os/exec"
	"path"
	"regexp"
	"slices"
	"strings"
	"time"
)

// A trial is one call of 'go test': a fuzz function, or some tests of a package.
type trial struct {
	method method
	folder string
	tests  []string

	seed     int
	fuzzTime time.Duration
}

func (t trial) String() string {
	text := fmt.Sprintf("%-5s %s %s", t.method.name, t.folder, t.tests[0])
	if len(t.tests) > 1 {
		text += fmt.Sprintf(" and %d more", len(t.tests)-1)
	}
	return text
}

// served matches the packages that parse what clients send to 'halorun serve'.
var served = regexp.MustCompile(`^\./(internal/(codec|metadata|samples|raster)|cmd/halorun-codec|cmd/internal/server)`)

// weight is the trial's part of the time for fuzzing. Decoders of whole images get most.
func (t trial) weight() int {
	switch {
	case t.method != fuzz || !served.MatchString(t.folder):
		return 1
	case t.tests[0] == "FuzzRead" || t.tests[0] == "FuzzDecode":
		return 16
	}
	return 3
}

var (
	testFunction = regexp.MustCompile(`(?m)^func (Test\w*)\(\w+ \*testing\.T\)`)
	fuzzFunction = regexp.MustCompile(`(?m)^func (Fuzz\w*)\(\w+ \*testing\.F\)`)
	drawsCases   = regexp.MustCompile(`rapid\.|testsample\.(Seed|Cover|Places|Rounds)\(`)
)

// listTrials returns the trials of all wanted tests in the working folder's module.
func listTrials(wanted *regexp.Regexp) (map[method][]trial, error) {
	const folderAndFiles = `.{{slice .ImportPath (len .Module.Path)}} {{join .TestGoFiles " "}} {{join .XTestGoFiles " "}}`
	list := exec.Command("go", "list", "-f", folderAndFiles, "./...")
	list.Stderr = os.Stderr
	packages, err := list.Output()
	if err != nil {
		return nil, fmt.Errorf("go list: %w", err)
	}

	trials := make(map[method][]trial)
	for line := range strings.Lines(string(packages)) {
		fields := strings.Fields(line)
		folder := fields[0]
		tests, err := readTests(folder, fields[1:])
		if err != nil {
			return nil, err
		}
		for m, names := range tests {
			names = slices.DeleteFunc(names, func(name string) bool { return !wanted.MatchString(m.name + " " + folder + " " + name) })
			size := 20 // so that no package takes all the time
			if m == fuzz {
				size = 1
			}
			for some := range slices.Chunk(names, size) {
				trials[m] = append(trials[m], trial{method: m, folder: folder, tests: some})
			}
		}
	}
	return trials, nil
}

// readTests returns the names of the tests in some files, for each method. 'go test -list' would
// have to compile them first.
func readTests(folder string, files []string) (map[method][]string, error) {
	tests := make(map[method][]string)
	for _, file := range files {
		content, err := os.ReadFile(path.Join(folder, file))
		if err != nil {
			return nil, err
		}
		source := string(content)
		tests[fuzz] = append(tests[fuzz], captures(fuzzFunction, source)...)
		tests[race] = append(tests[race], captures(testFunction, source)...)
		if drawsCases.MatchString(source) {
			tests[seeds] = append(tests[seeds], captures(testFunction, source)...)
		}
	}
	return tests, nil
}

// captures returns the first group of each match.
func captures(pattern *regexp.Regexp, text string) (groups []string) {
	for _, match := range pattern.FindAllStringSubmatch(text, -1) {
		groups = append(groups, match[1])
	}
	return groups
}
