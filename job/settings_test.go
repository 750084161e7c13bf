package job

import (
	"maps"
	"testing"

	"halorun/internal/recipe"
)

// The options that name outputs count as settings, too.
func TestSettings(t *testing.T) {
	o := Request{Recipe: recipe.Recipe{Format: "JPG"}, Many: &Many{Pages: true, Name: "{n}.png"}}
	if got, want := o.Settings(), (map[string]string{"format": "jpeg", "page": "all", "output-name": "{n}.png"}); !maps.Equal(got, want) {
		t.Errorf("%v; want %v", got, want)
	}
}
