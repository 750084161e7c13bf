package storage

import (
	"crypto/sha256"
	"fmt"
	"os"
	"path/filepath"

	"halorun/internal/platform"
	"halorun/internal/scratch"
)

// Flat implements the methods of Backend that are the same for all stores with a flat namespace,
// such as S3 and Azure Blob, where a folder is only a prefix of names. Such a store embeds Flat.
type Flat struct{}

// MakeFolder does nothing, since a prefix need not be created.
func (Flat) MakeFolder(string, bool) error { return nil }

// RealName returns name, since the store has no symbolic links.
func (Flat) RealName(name string) (string, error) { return name, nil }

// Sync does nothing, since an object is durable as soon as it is visible.
func (Flat) Sync(string) error { return nil }

// SyncAll does nothing, since all visible objects are durable.
func (Flat) SyncAll(string) error { return nil }

// DraftName returns "", which means that the store itself chooses the name of a draft (an object
// that is not yet committed).
func (Flat) DraftName(string, [4]byte) (string, error) { return "", nil }

// Isolate returns the same draft. A process that has lost the job's Lock cannot damage it: that
// process uploads the same bytes as the lock's new owner, and only the owner commits.
func (Flat) Isolate(draft string, _ func(string) string) (string, error) { return draft, nil }

// WorkFolder returns the local folder for the temporary files from which the named object is made.
// All users of a machine may share scratchDir, so the folder's name also depends on the user ID.
func (Flat) WorkFolder(name, scratchDir string) (WorkFolder, error) {
	path, err := platform.Abs(filepath.Join(scratch.Folder(scratchDir), WorkName(fmt.Sprint(os.Getuid(), name))))
	return WorkFolder{Path: path, Personal: true}, err
}

// WorkName returns the base name of a WorkFolder: ".halorun-" and a short hash of key.
func WorkName(key string) string {
	sum := sha256.Sum256([]byte(key))
	return fmt.Sprintf(".halorun-%x", sum[:4])
}
