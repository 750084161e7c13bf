package anywhere

import (
	"context"
	"path/filepath"

	"halorun/internal/storage"
	"halorun/internal/storage/local"
)

// DraftFolder returns the path of a folder for the drafts of the objects in folder, which gets the given last name. It
// returns "" if the store keeps drafts by itself.
func (s Store) DraftFolder(folder, name string) string {
	if s.IsRemote(folder) {
		return ""
	}
	return filepath.Join(folder, name)
}

// LacksFolder is IsMissing for a folder. The web cannot be listed, so none of its folders is known to be missing.
func (s Store) LacksFolder(ctx context.Context, folder string) bool {
	return !storage.IsWeb(folder) && s.IsMissing(ctx, folder)
}

// MayLink reports whether links may make an object a part of a folder although their names do not show it.
func (s Store) MayLink(name, folder string) bool { return !s.IsRemote(name) && !s.IsRemote(folder) }

// ChangeTimes returns the times that show a change of an object whose store has no tags: those of its content and of
// its inode. They are 0 for a missing object. They are 0 at an address, too, which costs no request.
func (s Store) ChangeTimes(ctx context.Context, name string) [2]int64 {
	if s.IsRemote(name) {
		return [2]int64{}
	}
	info, _ := local.Store{}.Describe(ctx, name)
	return [2]int64{info.ModTime, info.ChangeTime}
}
