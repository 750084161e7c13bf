package job

import (
	"context"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"

	"halorun/internal/pathmap"
	"halorun/internal/storage"
	"halorun/internal/storage/local"
	"halorun/ranks/folder"
)

// Guard protects the files in a folder OUTPUT that no known job has written.
type Guard struct {
	IsResult func(path string) bool
	// NeedsBackup reports whether such files may be originals.
	NeedsBackup func(outputHoldsInputs bool) bool
	// Report gets the names of the backups, and of the files that were replaced without one.
	Report func(kept, lost []string)
}

// strangers has the unknown files that outputs will replace, by the names of these outputs.
type strangers struct {
	mu sync.Mutex
	of pathmap.Map[stranger]
}

type stranger struct {
	version storage.Version
	backup  string // "" if it has none
}

// guardOutput notes the file that an image's output will replace, and keeps it if it may be an original.
func (f *folderJob) guardOutput(ctx context.Context, l *listPass, e *folder.Entry) error {
	if f.Guard == nil || !l.lister.Existed(e.Out) {
		return nil
	}
	path, r := storage.Join(f.into, e.Out), l.earlier.Of(e)
	old, err := os.Stat(path)
	if err != nil || !old.Mode().IsRegular() {
		return nil
	}
	recorded := r != nil && r.Out == e.Out && r.IsAmong(ctx, l.outputs)
	if recorded || f.Guard.IsResult(path) {
		return nil
	}

	file := stranger{version: local.VersionOf(old)}
	if f.Guard.NeedsBackup(l.lister.OutputHoldsInputs()) {
		if file.backup, _, err = backUp(path, old); err != nil {
			return err
		}
	} else if f.record != nil && f.record.found && old.ModTime().After(f.record.job.Begun) {
		return nil // an earlier head has written it, and only that head's history knows
	}
	f.strangers.mu.Lock()
	defer f.strangers.mu.Unlock()
	*f.strangers.of.Put(e.Out) = file
	return nil
}

// reportReplaced tells the Guard which files were replaced. It removes the backups of those that have
// kept their bytes, as when a job is repeated.
func (f *folderJob) reportReplaced() {
	f.strangers.mu.Lock()
	defer f.strangers.mu.Unlock()
	var kept, lost []string
	for id := range f.strangers.of.IDs() {
		out, file := f.strangers.of.Path(id), f.strangers.of.At(id)
		path := storage.Join(f.into, out)
		if file.backup == "" {
			if now, err := os.Stat(path); err == nil && local.VersionOf(now) != file.version {
				lost = append(lost, filepath.Join(f.Output, out))
			}
		} else if !local.SameContent(path, file.backup) || os.Remove(file.backup) != nil {
			kept = append(kept, filepath.Join(f.Output, strings.TrimPrefix(file.backup, f.into)))
		}
	}
	slices.Sort(kept)
	if f.Guard != nil {
		f.Guard.Report(kept, lost)
	}
}
