package server

import (
	"encoding/json"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/getkin/kin-openapi/openapi3"

	"halorun/internal/raster"
)

// TestOpenAPI checks that openapi.json is valid and describes exactly the routes of the server. All
// other tests compare the answers with it.
func TestOpenAPI(t *testing.T) {
	doc, err := openapi3.NewLoader().LoadFromData(openAPIText)
	if err != nil {
		t.Fatal(err)
	}
	if err := doc.Validate(t.Context()); err != nil {
		t.Error(err)
	}
	var described, served []string
	for path, item := range doc.Paths.Map() {
		for method := range item.Operations() {
			described = append(described, method+" "+path)
		}
	}
	for pattern := range new(Server).routes(nil) {
		served = append(served, strings.TrimSuffix(pattern, "{$}"))
	}
	slices.Sort(described)
	slices.Sort(served)
	if !slices.Equal(described, served) {
		t.Errorf("described:\n%s\nserved:\n%s", strings.Join(described, "\n"), strings.Join(served, "\n"))
	}
}

func TestOpenAPIListsAllFormats(t *testing.T) {
	doc, err := openapi3.NewLoader().LoadFromData(openAPIText)
	if err != nil {
		t.Fatal(err)
	}
	var want []any
	for _, f := range raster.Formats() {
		if f.Writes.Video != nil {
			continue
		}
		for _, extension := range f.Extensions {
			if !f.Folder && f.Keyword() == f.Extension() {
				want = append(want, extension)
			}
		}
		if f.Writes.Codec != "" && !f.Folder && f.Keyword() != f.Extension() {
			want = append(want, f.Keyword())
		}
	}
	if os.Getenv("HALORUN_UPDATE") != "" {
		const indent = "     "
		values, _ := json.MarshalIndent(want, indent, " ") // they are strings
		enum := regexp.MustCompile(`(?s)(\n   "format": \{\n    "name": "format",.*?"enum": )\[.*?\]`)
		if err := os.WriteFile("openapi.json", enum.ReplaceAll(openAPIText, append([]byte("${1}"), values...)), 0o666); err != nil {
			t.Fatal(err)
		}
		return
	}
	if got := doc.Components.Parameters["format"].Value.Schema.Value.Enum; !slices.Equal(got, want) {
		t.Errorf("parameter format has the values %q, want %q; run 'make generate'", got, want)
	}
}
