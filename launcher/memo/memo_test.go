package memo

import (
	"errors"
	"os"
	"testing"
	"time"
)

func TestDamagedEntryIsComputedAgain(t *testing.T) {
	t.Setenv("XDG_CACHE_HOME", t.TempDir())
	computed := 0
	for i, damage := range []string{"", "\x00\x00\x00\x00", "value1234", "val"} {
		for range 2 {
			value, _ := Derive("key", func() ([]byte, error) {
				computed++
				return []byte("value"), nil
			})
			if string(value) != "value" || computed != i+1 {
				t.Fatalf("round %d: %q, computed %d times", i, value, computed)
			}
		}
		if err := os.WriteFile(pathOf("key"), []byte(damage), 0o600); err != nil {
			t.Fatal(err)
		}
	}
}

func TestEntriesAreBounded(t *testing.T) {
	t.Setenv("XDG_CACHE_HOME", t.TempDir())
	Put("old", []byte("value"))
	past := time.Now().Add(-time.Hour)
	if err := errors.Join(os.Truncate(pathOf("old"), keptBytes), os.Chtimes(pathOf("old"), past, past)); err != nil {
		t.Fatal(err)
	}
	Put("new", []byte("value"))
	if entries, _ := os.ReadDir(Folder()); len(entries) != 1 || Get("new") == nil {
		t.Errorf("the entries are %v", entries)
	}
}
