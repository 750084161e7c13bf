package job

import (
	"context"
	"errors"
	"strings"

	"halorun/internal/pathmap"
	"halorun/internal/storage"
	"halorun/ranks/folder"
)

// checkEntry decides whether an image may replace an output that is a folder. It returns an error if one is
// in the way, or if the image lacks a partner.
func (f *folderJob) checkEntry(ctx context.Context, l *listPass, e *folder.Entry) error {
	if e.Unpaired != nil {
		return e.Unpaired
	}
	r := l.earlier.Of(e)
	e.Replace = f.replaces || r != nil && r.State == folder.Done && r.Out == e.Out
	how := (&folder.Job{Recipe: f.recipe}).FolderOf(e)
	if how == nil || how.Files == storage.Loose { // listing those files for each image would take long, so their commit decides
		return nil
	}
	for _, p := range e.With {
		l.folders.add(p.File)
	}
	path := storage.Join(f.into, e.Out)
	if !l.outputs.MayHave(path, how) {
		return nil
	}
	how.Again = f.again || f.record != nil && f.record.found
	place, _ := f.Store.RealName(how.Place(path)) // a missing folder holds no input
	if input := l.folders.in(f.Store, place, l.lister.Spelled); input != "" {
		how.Inputs = folder.Inputs(f.Store, input, nil)
	}
	if kept, ok := errors.AsType[*storage.KeptError](f.Store.CheckWrite(ctx, path, how)); ok {
		return kept
	}
	return nil // writing the output reports other errors
}

// inputFolders indexes the inputs by all folders above them. It shows whether an output that is a
// folder, such as a Zarr, contains an input, without searching that folder.
type inputFolders struct {
	added pathmap.Map[struct{}] // inputs that are not yet indexed
	one   map[string]string     // an input in each folder, by the folder's real path
}

func (f *inputFolders) add(path string) { f.added.Add(path) }

// in returns an input that lies in a folder or is that folder, or "". key gives all spellings of a
// path one name.
func (f *inputFolders) in(store storage.Keeper, folder string, key func(string) string) string {
	if f.one == nil {
		f.one = make(map[string]string)
	}
	for id := range f.added.IDs() {
		input := f.added.Path(id)
		path, err := store.RealName(strings.TrimRight(input, "/"))
		for ; err == nil && f.one[key(path)] == ""; path = storage.Dir(path) {
			f.one[key(path)] = input
		}
	}
	f.added = pathmap.Map[struct{}]{}
	return f.one[key(folder)]
}
