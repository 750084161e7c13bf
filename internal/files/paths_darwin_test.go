package files

import (
	"os"
	"path/filepath"
	"testing"

	"halorun/internal/testutil/testsample"
)

// as runs do with the file permissions of an ordinary user.
func as(t *testing.T, do func()) {
	closed := filepath.Join(t.TempDir(), "closed")
	if os.WriteFile(closed, nil, 0) == nil && os.WriteFile(closed, nil, 0) == nil {
		testsample.Skip(t, "permissions do not stop this user")
	}
	do()
}
