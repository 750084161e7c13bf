package anywhere_test

import (
	"os"
	"path/filepath"
	"sync"
	"testing"

	"halorun/internal/storage/anywhere"
)

func TestNoEditIsLost(t *testing.T) {
	const editors = 20
	name := filepath.Join(t.TempDir(), "list")
	var all sync.WaitGroup
	for range editors {
		all.Go(func() {
			if err := (anywhere.Store{}).Edit(t.Context(), name, func(old []byte) []byte { return append(old, 'x') }); err != nil {
				t.Error(err)
			}
		})
	}
	all.Wait()
	if got, err := os.ReadFile(name); len(got) != editors {
		t.Errorf("%d edits are left, %v", len(got), err)
	}
}
