package kernels

import (
	"strings"
	"testing"
)

// TestComplete checks that every completion begins with the typed text and that all operations are
// offered.
func TestComplete(t *testing.T) {
	for typed, want := range map[string]string{
		"":                             "gray … exec",
		"blu":                          "blur blue",
		"blur:":                        "blur:size= blur:sigma= blur:size-z= blur:sigma-z=",
		"bl:":                          "bl:size= bl:sigma= bl:size-z= bl:sigma-z=",
		"blur:si":                      "blur:size= blur:sigma= blur:size-z= blur:sigma-z=",
		"blur:size=5":                  "",
		"blur:size=5,":                 "blur:size=5,sigma= blur:size=5,size-z= blur:size=5,sigma-z=",
		"edges:l2=":                    "edges:l2=true edges:l2=false",
		"edges:low=1,l2=t":             "edges:low=1,l2=true",
		"colormap:name=je":             "colormap:name=jet",
		"conv:kernel=1 2,3,sc":         "",
		"conv:kernel=1 2 1,scale=2,no": "conv:kernel=1 2 1,scale=2,normalize=",
		"nothing:":                     "",
		"gray:":                        "",
	} {
		var got []string
		for _, c := range Complete(typed) {
			got = append(got, c.Text)
			if !strings.HasPrefix(c.Text, typed) {
				t.Errorf("%q: %q does not start with the typed text", typed, c.Text)
			}
		}
		if first, last, ok := strings.Cut(want, " … "); ok {
			if len(got) != len(AllDefinitions()) || got[0] != first || got[len(got)-1] != last {
				t.Errorf("%q: %v", typed, got)
			}
			continue
		}
		if strings.Join(got, " ") != want {
			t.Errorf("%q: %v, want %s", typed, got, want)
		}
	}
}
