package store

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
)

// TestOlderJournal opens a journal that was written before images had links and could be deleted.
func TestOlderJournal(t *testing.T) {
	dir := t.TempDir()
	b, err := os.ReadFile("testdata/journal-1")
	if err == nil {
		err = errors.Join(os.WriteFile(filepath.Join(dir, "journal-1"), b, 0o600),
			os.Mkdir(filepath.Join(dir, results), 0o700), os.WriteFile(filepath.Join(dir, results, "first.0-1"), nil, 0o600))
	}
	if err != nil {
		t.Fatal(err)
	}
	s, err := Open(dir)
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	all := s.JobsOf("ada")
	if len(all) != 2 || all[0].ID != "first" || all[1].ID != "third" {
		t.Fatalf("%d jobs", len(all))
	}
	for i, want := range []State{Done, Failed, Waiting} {
		if p := all[0].Images[i]; p.State != want {
			t.Errorf("picture %d: %+v, want %s", i, p, want)
		}
	}
	if first := all[0]; first.Images[0].End.Result != "first.0-1" || first.Images[1].End.Error != "damaged" || first.Images[1].Name != `<b>"ü".png` || first.Digest != "digest of first" {
		t.Errorf("job %+v", first)
	}
	if secret, err := s.Share("first", 0, "secret"); secret != "secret" || err != nil {
		t.Errorf("link %q, %v", secret, err)
	}
}
