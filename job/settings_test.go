package job

import (
	"fmt"
	"maps"
	"testing"

	"halorun/internal/raster"
	"halorun/internal/recipe"
)

// The options that name outputs count as settings, too.
func TestSettings(t *testing.T) {
	o := Request{Recipe: recipe.Recipe{Format: "JPG"}, Many: &Many{Pages: true, Name: "{n}.png"}}
	if got, want := o.Settings(), (map[string]string{"format": "jpeg", "page": "all", "output-name": "{n}.png"}); !maps.Equal(got, want) {
		t.Errorf("%v; want %v", got, want)
	}
}

// A resumed job would mix results if a file or a value that it reads were not among its settings.
func TestSettingsCoverFurtherInputs(t *testing.T) {
	seen := make(map[string]bool)
	for _, name := range []string{"p", raster.MaskName, raster.GridName, raster.ResliceName} {
		for _, with := range []raster.With{{Name: name, File: "a"}, {Name: name, File: "b"}, {Name: name, File: "b", Nodata: "1"}} {
			var o Request
			o.Read.With = []raster.With{with}
			settings := fmt.Sprint(o.Settings())
			if seen[settings] {
				t.Errorf("%+v has the settings of another job: %s", with, settings)
			}
			seen[settings] = true
		}
	}

	o := Request{Many: &Many{Pages: true}}
	o.Read.Page, o.Read.LastPage = 2, 3
	if got := o.Settings()["page"]; got == "all" {
		t.Errorf("a range of pages is %q", got)
	}
}
