package page

import (
	"io/fs"
	"net/http/httptest"
	"path"
	"regexp"
	"testing"
)

// TestPage checks that everything that the page's files load is part of the program.
func TestPage(t *testing.T) {
	names, err := fs.Glob(files, "*")
	if err != nil || len(names) == 0 {
		t.Fatal(names, err)
	}
	loads := regexp.MustCompile(`(?:from "\./|(?:href|src)="page/)([^"]+)"`)
	loaded := map[string]bool{"index.html": true, "view.html": true}
	for _, name := range names {
		w := httptest.NewRecorder()
		if !Serve(w, httptest.NewRequest("GET", "/", nil), name) || w.Code != 200 || w.Header().Get("Content-Security-Policy") != policy {
			t.Errorf("%s: status %d, %v", name, w.Code, w.Header())
		}
		if types[path.Ext(name)] == "" {
			t.Errorf("%s has no type", name)
		}
		for _, m := range loads.FindAllStringSubmatch(w.Body.String(), -1) {
			loaded[m[1]] = true
		}
	}
	for name := range loaded {
		if _, err := fs.Stat(files, name); err != nil {
			t.Error(err)
		}
	}
	for _, name := range names {
		if !loaded[name] {
			t.Errorf("nothing loads %s", name)
		}
	}
	if Serve(httptest.NewRecorder(), httptest.NewRequest("GET", "/", nil), "../page.go") {
		t.Error("a file outside the page is served")
	}
}
