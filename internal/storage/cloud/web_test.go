package cloud

import (
	"path"
	"strings"
	"testing"

	"halorun/internal/storage/remote"
)

func TestURLsThatDifferInTheirQuery(t *testing.T) {
	w, names := newWebService(), make(map[string]string)
	for _, base := range []string{"http://h.test/", "http://h.test/~a.b/get", "http://h.test/a.ome.tif", "http://h.test/a.zarr/"} {
		w.admit(base + "?secret=3") // as the first pass over a list does
		for _, query := range []string{"?secret=1", "?secret=2", "?secret=3", "?secret=2"} {
			name, err := w.admit(base + query)
			if err != nil || strings.Contains(name, "secret") || path.Ext(name) != path.Ext(base) {
				t.Fatalf("%s%s is called %s: %v", base, query, name, err)
			}
			if name == base {
				t.Errorf("the name of %s%s depends on the order", base, query)
			}
			names[name] = base + query
		}
	}
	if len(names) != 12 {
		t.Errorf("names: %q", names)
	}
	for name, url := range names {
		if grant, err := w.Sign(t.Context(), remote.Need{Name: name}); err != nil || grant.URL != url {
			t.Errorf("%s leads to %s, want %s: %v", name, grant.URL, url, err)
		}
	}
}
