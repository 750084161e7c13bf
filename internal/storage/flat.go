package storage

import (
	"crypto/sha256"
	"fmt"
	"os"
	"path/filepath"

	"halorun/internal/scratch"
)

// Flat is a part of a Backend whose folders are only prefixes of names. It has no links, its objects are durable when
// they appear, and it names its drafts.
type Flat struct{}

// MakeFolder implements Keeper.
func (Flat) MakeFolder(string, bool) error { return nil }

// RealName implements Keeper.
func (Flat) RealName(name string) (string, error) { return name, nil }

// Sync implements Keeper.
func (Flat) Sync(string) error { return nil }

// SyncAll implements Keeper.
func (Flat) SyncAll(string) error { return nil }

// DraftName implements Drafter.
func (Flat) DraftName(string, [4]byte) (string, error) { return "", nil }

// Isolate implements Drafter. Late writers send the same bytes, and only the owner commits.
func (Flat) Isolate(_, draft string) (string, error) { return draft, nil }

// WorkFolder implements Drafter. Each user of a machine has another one.
func (Flat) WorkFolder(name, dir string) (WorkFolder, error) {
	path, err := filepath.Abs(filepath.Join(scratch.Folder(dir), WorkName(fmt.Sprint(os.Getuid(), name))))
	return WorkFolder{Path: path, Personal: true}, err
}

// WorkName returns the hidden last name of the WorkFolder for a key.
func WorkName(key string) string {
	sum := sha256.Sum256([]byte(key))
	return fmt.Sprintf(".halorun-%x", sum[:4])
}
