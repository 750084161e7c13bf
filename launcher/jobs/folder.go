package jobs

import (
	"context"
	"errors"
	"os"
	"strings"
	"syscall"
	"time"

	"halorun/internal/platform"
	"halorun/internal/storage/lease"
	"halorun/internal/storage/local"
)

// inFolders keeps each job in a local folder, with its ledger.
type inFolders struct{ Place }

func (p inFolders) load(_ context.Context, id string) (*Job, error) { return Load(p.Root, id) }
func (p inFolders) list(context.Context) ([]*Job, error)            { return List(p.Root) }
func (p inFolders) hostRoot() string                                { return p.Root }
func (inFolders) medium() lease.Medium                              { return lease.Disk{} }
func (inFolders) nextID(removed, _ string) string                   { return removed }

func (p inFolders) remove(ctx context.Context, id string, announce func(*Job)) error {
	unlock, err := Lock(p.Root, id)
	if err != nil {
		return err
	}
	err = p.removeLocked(ctx, id, announce)
	unlock()
	if errors.Is(err, syscall.ENOTEMPTY) && p.Store.IsMissing(ctx, p.Folder(id)) { // NFS had kept the open lock in it
		return nil
	}
	return err
}

func (p inFolders) removeLocked(ctx context.Context, id string, announce func(*Job)) error {
	j, err := Load(p.Root, id)
	if errors.Is(err, errNoID) {
		return err
	}
	var drafts []string
	if err == nil {
		drafts = j.Remove
	}
	if err := p.AbortUploads(ctx, drafts); err != nil {
		return err
	}
	if entries, _ := os.ReadDir(p.Folder(id)); announce != nil && len(entries) > 1 { // more than the lock
		announce(j)
	}
	for _, draft := range drafts {
		local.Discard(draft)
	}
	return Sweep(p.Folder(id))
}

func (p inFolders) prune(ctx context.Context, keep string, now time.Time, remove func(id, why string) bool) {
	disk, _ := platform.DiskAt(p.Root)
	pruneFolders(p.Root, keep, now, disk.Free, disk.Size, remove)

	entries, _ := os.ReadDir(p.Root)
	for _, e := range entries {
		if key, ok := strings.CutPrefix(e.Name(), headPrefix); ok && isOld(lastChange(p.Folder(e.Name())).UnixNano(), now) {
			p.RemoveHead(ctx, key)
		}
	}
}
