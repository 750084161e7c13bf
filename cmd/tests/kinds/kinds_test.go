package kinds

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"halorun/internal/raster"
	_ "halorun/internal/raster/formats"
)

// declared returns the first group of each match in the names and the text of some files in internal.
// It serves the registries that are no list at run time.
func declared(t *testing.T, files, pattern string) (names []string) {
	t.Helper()
	paths, _ := filepath.Glob("../../../internal/" + files) // a bad pattern finds nothing
	declaration := regexp.MustCompile(pattern)
	for _, path := range paths {
		if strings.HasSuffix(path, "_test.go") {
			continue
		}
		text, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		for _, match := range declaration.FindAllStringSubmatch(filepath.Base(path)+"\n"+string(text), -1) {
			names = append(names, match[1])
		}
	}
	if names == nil {
		t.Fatalf("nothing in %s matches %s", files, pattern)
	}
	return names
}

func TestEachKindHasARow(t *testing.T) {
	inputs := declared(t, "worker/readers/by_*.py", `^by_(\w+)`)
	outputs := declared(t, "table/*.go", `\bFormat = "(.+?)"`)
	outputs = append(outputs, declared(t, "raster/*.go", `OutputKind\{[^{}]*?\bName: +"(.+?)"`)...)
	for _, f := range raster.Formats() {
		if f.Reads.Codec != "" {
			inputs = append(inputs, f.Name)
		}
		if f.Writes.Codec != "" {
			outputs = append(outputs, f.Name)
		}
	}

	for _, name := range inputs {
		if !slices.ContainsFunc(Inputs, func(row Input) bool { return row.Name == name }) {
			t.Errorf("the input %s has no row in Inputs", name)
		}
	}
	for _, name := range outputs {
		if !slices.ContainsFunc(Outputs, func(row Output) bool { return row.Name == name }) {
			t.Errorf("the output %s has no row in Outputs", name)
		}
	}
}
