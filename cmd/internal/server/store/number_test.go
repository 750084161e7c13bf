package store

import (
	"errors"
	"path/filepath"
	"testing"

	"halorun/internal/files/filestest"
)

func TestServerSeesItsSuccessorOnAnotherHost(t *testing.T) {
	dir := t.TempDir()
	s, err := Open(dir)
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	filestest.Elsewhere(t, dir, filestest.Write(filepath.Join(dir, journalName(s.number+1)), ""))
	if err := s.Beat(); !errors.Is(err, ErrReplaced) {
		t.Errorf("the replaced server gets %v", err)
	}
}
