package bench

import (
	"cmp"
	"fmt"
	"os"

	"halorun/internal/files"
	"halorun/internal/platform"
)

// workFolder creates a temporary folder in dir, or in $TMPDIR if dir is empty.
func workFolder(dir, name string) (string, error) {
	work, err := os.MkdirTemp(dir, name)
	if err != nil {
		err = files.WithoutPath(err)
		return "", fmt.Errorf("create a folder in %s: %w; choose another place with --dir", cmp.Or(dir, os.TempDir()), err)
	}
	return platform.Clean(work), nil
}
