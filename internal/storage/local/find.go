package local

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"iter"
	"os"
	"path"
	"slices"

	"golang.org/x/sys/unix"

	"halorun/internal/files"
	"halorun/internal/platform"
	"halorun/internal/storage"
)

// Describe implements storage.Finder. Like Find, it takes no answer from this host's cache.
func (Store) Describe(ctx context.Context, path string) (storage.Info, error) {
	if ctx.Err() != nil {
		return storage.Info{}, context.Cause(ctx)
	}
	files.RefreshName(path)
	return DescribeListed(path)
}

// DescribeListed is Describe for a file whose folder has been listed or refreshed.
func DescribeListed(path string) (storage.Info, error) {
	var st unix.Stat_t
	if err := platform.FreshStat(path, &st); err != nil {
		return storage.Info{}, &fs.PathError{Op: "stat", Path: path, Err: err}
	}
	return infoOf(path, &st), nil
}

func infoOf(path string, st *unix.Stat_t) storage.Info {
	return storage.Info{
		Name: path, Size: st.Size, ChangeTime: st.Ctim.Nano(),
		Boot: platform.Boot(), Device: uint64(st.Dev), Inode: st.Ino, ModTime: st.Mtim.Nano(),
	}
}

// Find implements storage.Finder. It follows symbolic links, except those that make a loop.
func (Store) Find(ctx context.Context, folder string, takes func(name string, folder bool) bool) iter.Seq2[storage.Info, error] {
	return func(yield func(storage.Info, error) bool) {
		entries, err := entriesOf(folder, nil)
		if err == nil {
			err = finder{ctx, takes, yield}.walk(entries)
		}
		if err != nil && err != fs.SkipAll {
			yield(storage.Info{}, err)
		}
	}
}

type finder struct {
	ctx   context.Context
	takes func(string, bool) bool
	yield func(storage.Info, error) bool
}

// entry is a name that a walk has found.
type entry struct {
	path  string
	above []storage.Version // the folders that lead to it
	file  *storage.Info     // set once it is known to be a file that is taken
}

// entriesOf returns the sorted entries of a folder, whose name is "" or ends with a slash.
func entriesOf(folder string, above []storage.Version) ([]entry, error) {
	dir, err := os.OpenFile(cmp.Or(folder, "."), os.O_RDONLY|unix.O_DIRECTORY, 0)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	} else if err != nil {
		return nil, err
	}
	defer dir.Close()

	names, err := dir.Readdirnames(0)
	slices.Sort(names)
	entries := make([]entry, len(names))
	for i, name := range names {
		entries[i] = entry{path: folder + name, above: above}
	}
	return entries, err
}

// walk yields the files among and below the entries, in order. It goes down many folders together,
// since a Zarr may have only one chunk in each.
func (f finder) walk(entries []entry) error {
	for len(entries) > 0 {
		if file := entries[0].file; file != nil {
			if !f.yield(*file, nil) {
				return fs.SkipAll
			}
			entries = entries[1:]
			continue
		}

		n := min(len(entries), storage.LookUpBatch)
		below, err := f.expand(entries[:n])
		if err == nil {
			err = f.walk(below)
		}
		if err != nil {
			return err
		}
		entries = entries[n:]
	}
	return nil
}

// expand describes the files that are taken, and replaces each such folder by its entries.
func (f finder) expand(entries []entry) ([]entry, error) {
	stats, errs := make([]unix.Stat_t, len(entries)), make([]error, len(entries))
	storage.LookUp(len(entries), func(i int) {
		if entries[i].file == nil {
			errs[i] = cmp.Or(context.Cause(f.ctx), platform.FreshStat(entries[i].path, &stats[i]))
		}
	})

	found := make([][]entry, len(entries))
	var folders []int
	for i, e := range entries {
		name, info := path.Base(e.path), infoOf(e.path, &stats[i])
		switch isFolder := stats[i].Mode&unix.S_IFMT == unix.S_IFDIR; {
		case e.file != nil:
			found[i] = entries[i : i+1]
		case errs[i] == unix.ENOENT, errs[i] == unix.ELOOP: // a broken link
			f.takes(name, false)
		case errs[i] != nil:
			return nil, &fs.PathError{Op: "stat", Path: e.path, Err: errs[i]}
		case !f.takes(name, isFolder), isFolder && slices.Contains(e.above, info.Version):
		case isFolder:
			entries[i].above = append(slices.Clip(e.above), info.Version)
			folders = append(folders, i)
		default:
			found[i] = []entry{{file: &info}}
		}
	}

	clear(errs)
	storage.LookUp(len(folders), func(n int) {
		i := folders[n]
		found[i], errs[i] = entriesOf(entries[i].path+"/", entries[i].above)
	})
	return slices.Concat(found...), cmp.Or(errs...)
}
