package main

import (
	"os"
	"path/filepath"
	"testing"
)

func TestTableOfStoredJob(t *testing.T) {
	dir := t.TempDir()
	old := filepath.Join(dir, "old.csv")
	if err := os.WriteFile(old, nil, 0o666); err != nil {
		t.Fatal(err)
	}
	for name, taken := range map[string]bool{
		"": true, filepath.Join(dir, "new.csv"): true, "s3://b/run/t.csv": true,
		filepath.Join(dir, "new.parquet"): true, "s3://b/run/t.GeoJSON": true, filepath.Join(dir, "new.json"): false,
		old: false, filepath.Join(dir, ".profile"): false, "s3://b/t.csv": false, "s3://other/run/t.csv": false,
	} {
		if err := checkStoredTable("0", "s3://b/run/out.tif", []string{name}); (err == nil) != taken {
			t.Errorf("%q: %v", name, err)
		}
	}
}
