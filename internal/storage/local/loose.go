package local

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"halorun/internal/files"
	"halorun/internal/storage"
)

// looseFiles returns the sorted paths of the files of a storage.Loose object, or of its draft.
func looseFiles(name string, f *storage.Folder, isDraft bool) (paths []string, err error) {
	dir, name := storage.Dir(name), storage.Clean(name)
	if isDraft {
		dir = filepath.Join(name, f.Files)
	}
	folder, err := os.Open(dir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	} else if err != nil {
		return nil, err
	}
	defer folder.Close()

	all, err := folder.Readdirnames(0)
	for _, file := range all {
		if _, own := f.Entry(filepath.Base(name), file); own || isDraft {
			paths = append(paths, filepath.Join(dir, file))
		}
	}
	slices.Sort(paths)
	return paths, err
}

// moveLoose moves the files of a storage.Loose draft among the others in their folder.
func (t *folderTarget) moveLoose() error {
	s, name := t.swap, t.swap.Front.To
	drafts, err := looseFiles(s.Draft, &t.Folder, true)
	if err != nil {
		return err
	}
	final := func(draft string) string { return storage.LooseFile(name, filepath.Base(draft)) }

	// The folder may have millions of other files, so it is listed only if there may be an earlier
	// version.
	var old []string
	if t.Replace || slices.ContainsFunc(drafts, func(draft string) bool { return exists(final(draft)) }) {
		if old, err = looseFiles(name, &t.Folder, false); err != nil {
			return err
		}
	}
	for _, path := range old { // an interrupted commit has left some of the same files
		if entry, _ := t.Entry(name, path); !t.Replace && !SameContent(path, filepath.Join(s.Folder.From, entry)) {
			return storage.Exists(t.Place(t.name))
		}
	}

	// The root goes first, since the draft is incomplete from here on. Two versions are never
	// mixed.
	for _, path := range append([]string{s.Front.From}, old...) {
		if err := os.Remove(path); err != nil {
			return err
		}
	}
	for _, draft := range drafts {
		if err := os.Rename(draft, final(draft)); err != nil {
			return err
		}
	}
	files.RemoveDraft(s.Draft)
	return nil
}

func exists(path string) bool {
	_, err := os.Lstat(path)
	return err == nil
}
