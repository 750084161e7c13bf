package job

import (
	"errors"
	"path/filepath"
	"strings"

	"halorun/internal/files"
	"halorun/ranks/folder"
	"halorun/ranks/storage"
	"halorun/ranks/storage/local"
)

// checkEntry decides whether a picture may replace an output that is a folder. It returns an error if one is
// in the way.
func (f *manyRun) checkEntry(e *folder.Entry) error {
	r := f.earlier.Of(e)
	e.Replace = f.Overwrite || f.Many.Update || f.one != nil || r != nil && r.State == folder.Done && r.Out == e.Out
	how := (&folder.Job{Recipe: f.recipe}).FolderOf(e)
	if how == nil {
		return nil
	}
	path := filepath.Join(f.into, e.Out)
	how.Again = f.record != nil && f.record.found
	if place, err := filepath.EvalSymlinks(how.Place(path)); err == nil && f.inputs.in(place) != "" {
		how.Inputs = folder.Inputs(f.inputs.in(place), nil)
	}
	if kept, ok := errors.AsType[*storage.KeptError](local.CheckFolder(path, how)); ok {
		return kept
	}
	return nil // writing the output reports other errors
}

// inputFolders finds the inputs of other pictures in an output, without a search for each output.
type inputFolders struct {
	added []string          // not yet in one
	one   map[string]string // an input in each folder, by the folder's real path
}

func (f *inputFolders) add(path string) { f.added = append(f.added, path) }

// in returns an input that lies in a folder or is that folder, or "".
func (f *inputFolders) in(folder string) string {
	if f.one == nil {
		f.one = make(map[string]string)
	}
	for _, input := range f.added {
		path, err := files.Target(strings.TrimRight(input, "/"))
		for ; err == nil && f.one[path] == ""; path = filepath.Dir(path) {
			f.one[path] = input
		}
	}
	f.added = nil
	return f.one[folder]
}
