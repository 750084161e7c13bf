package zarr

import "testing"

func TestForeignAttributesAreThoseThatNoWriterGives(t *testing.T) {
	for _, zarr2 := range []bool{false, true} {
		for name, content := range writtenMap(t, zarr2).files {
			if got := ForeignAttribute(name, func() []byte { return content }); got != "" {
				t.Errorf("the written file %s has the foreign attribute %s", name, got)
			}
		}
	}

	for _, c := range []struct{ name, content, want string }{
		{".zattrs", `{"multiscales": [], "note": 1}`, "note"},
		{"zarr.json", `{"attributes": {"ome": {"note": 1}}}`, "note"},
		{"table/zarr.json", `{"node_type": "array"}`, "node_type"},
		{".zattrs", `{"note": `, ""},
	} {
		if got := ForeignAttribute(c.name, func() []byte { return []byte(c.content) }); got != c.want {
			t.Errorf("%s with %s: got %q, want %q", c.name, c.content, got, c.want)
		}
	}
}
