package local

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"iter"
	"os"
	"slices"
	"strings"

	"golang.org/x/sys/unix"

	"halorun/internal/storage"
)

// Describe implements storage.Finder.
func (Store) Describe(ctx context.Context, path string) (storage.Info, error) {
	var st unix.Stat_t
	if err := cmp.Or(context.Cause(ctx), unix.Stat(path, &st)); err != nil {
		return storage.Info{}, &fs.PathError{Op: "stat", Path: path, Err: err}
	}
	return infoOf(path, &st), nil
}

func infoOf(path string, st *unix.Stat_t) storage.Info {
	return storage.Info{
		Name: path, Size: st.Size, ChangeTime: st.Ctim.Nano(),
		Version: storage.Version{Boot: boot(), Device: uint64(st.Dev), Inode: st.Ino, ModTime: st.Mtim.Nano()},
	}
}

// Find implements storage.Finder. It follows symbolic links, except those that make a loop.
func (Store) Find(ctx context.Context, folder string, takes func(name string, folder bool) bool) iter.Seq2[storage.Info, error] {
	return func(yield func(storage.Info, error) bool) {
		if err := (finder{ctx, takes, yield}).walk(folder, nil); err != nil && err != fs.SkipAll {
			yield(storage.Info{}, err)
		}
	}
}

type finder struct {
	ctx   context.Context
	takes func(string, bool) bool
	yield func(storage.Info, error) bool
}

// walk yields what is in a folder. above has the folders that lead to it.
func (f finder) walk(folder string, above []storage.Version) error {
	dir, err := os.OpenFile(cmp.Or(folder, "."), os.O_RDONLY|unix.O_DIRECTORY, 0)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	} else if err != nil {
		return err
	}
	defer dir.Close()
	names, err := dir.Readdirnames(0)
	if err != nil {
		return err
	}
	slices.SortFunc(names, strings.Compare)
	fd := int(dir.Fd())
	for _, name := range names {
		var st unix.Stat_t
		err := cmp.Or(context.Cause(f.ctx), unix.Fstatat(fd, name, &st, 0))
		switch info, isFolder := infoOf(folder+name, &st), st.Mode&unix.S_IFMT == unix.S_IFDIR; {
		case err == unix.ENOENT, err == unix.ELOOP: // a broken link
			f.takes(name, false)
		case err != nil:
			return &fs.PathError{Op: "stat", Path: info.Name, Err: err}
		case !f.takes(name, isFolder), isFolder && slices.Contains(above, info.Version):
		case isFolder:
			if err := f.walk(info.Name+"/", append(above, info.Version)); err != nil {
				return err
			}
		case !f.yield(info, nil):
			return fs.SkipAll
		}
	}
	return nil
}
