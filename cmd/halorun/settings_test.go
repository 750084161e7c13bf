package main

import (
	"os"
	"slices"
	"strings"
	"testing"

	"halorun/cmd/tests/harness"
	"halorun/internal/recipe"
)

// Each setting is a flag and a documented parameter of the server. No flag for reading or writing is
// without a setting, which would ignore it.
func TestSettingsHaveFlags(t *testing.T) {
	api, err := os.ReadFile(harness.Root + "/cmd/internal/server/openapi.json")
	if err != nil {
		t.Fatal(err)
	}
	for _, s := range recipe.Settings {
		if s.Name == addFlag().Names()[0] { // only measure has it
			continue
		}
		served := s.Name != "stack" && s.Name != "with-filter" && s.Name != "grid" // a request has one file
		if !isRunFlag(s.Name) || served != strings.Contains(string(api), `"#/components/parameters/`+s.Name+`"`) {
			t.Errorf("setting %s needs a flag, and a parameter in openapi.json", s.Name)
		}
	}
	for _, f := range slices.Concat(readFlags(), writeFlags()) {
		if name := f.Names()[0]; name != "max-pixels" && recipe.SettingNamed(name) == nil {
			t.Errorf("--%s is not in recipe.Settings", name)
		}
	}
}
