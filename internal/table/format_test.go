package table

import "testing"

func TestNameNotice(t *testing.T) {
	for name, want := range map[string]bool{"a.XLSX": true, "s3://b/a.gpkg": true, "a.csv": false, "a.parquet": false, "a.txt": false, "a": false, "": false} {
		got := NameNotice(name)
		if (got != "") != want {
			t.Errorf("%s: %q", name, got)
		}
	}
}
