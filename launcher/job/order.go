package job

import (
	"context"
	"slices"
	"strings"

	"halorun/internal/storage"
	"halorun/ranks/folder"
)

// foundPicture has the arguments of a folder.Find.
type foundPicture struct{ path, name string }

// each is like find, but looks ahead as far as it can, so that the Lister can name the outputs well.
func (f *manyRun) each(ctx context.Context, l *folder.Lister, found folder.Find, unreadable func(path string, err error) error) error {
	find := func(found folder.Find) error { return f.find(ctx, f.table.leftOut(found), unreadable) }
	if f.streams {
		return f.catalog.Ahead(ctx, find, found)
	}
	for in, r := range f.earlier {
		l.Keep(in.In, in.Page, r.Out)
	}
	if f.followsListing() {
		return f.eachListed(ctx, l, find, found)
	}
	var all []foundPicture
	if err := find(func(path, name string) error {
		all = append(all, foundPicture{path, name})
		return nil
	}); err != nil {
		return err
	}
	if f.Store.IsRemote(f.Input) && !folder.IsGlob(f.Input) { // {n} counts as in a folder
		slices.SortFunc(all, func(a, b foundPicture) int { return folder.Compare(a.name, b.name) })
	}
	if f.index != nil {
		if err := f.index.survey(ctx, all); err != nil {
			return err
		}
	}
	addresses := 0
	for _, p := range all {
		l.Claim(p.path, p.name)
		f.inputs.add(p.path)
		if f.Store.IsRemote(p.path) {
			l.Protect(p.path)
			addresses++
		}
	}
	// That a local output is also a local input shows only when both have been added.
	f.readsAddresses = addresses > 0
	f.startsEarly = f.one == nil && addresses > 0 && (addresses == len(all) || f.Store.IsRemote(f.into))
	return f.catalog.Ahead(ctx, func(found folder.Find) error { return passOn(all, found) }, found)
}

func passOn(all []foundPicture, found folder.Find) error {
	for _, p := range all {
		if err := found(p.path, p.name); err != nil {
			return err
		}
	}
	return nil
}

// followsListing reports whether work can begin while a store lists INPUT. No output may then be able to replace
// an input that is listed later.
func (f *manyRun) followsListing() bool {
	if !f.Store.IsRemote(f.Input) || f.Many.File || f.one != nil || !f.names.IsOrderFree() {
		return false
	}
	in, out := storage.Join(f.Input, ""), storage.Join(f.into, "")
	if wild := strings.IndexAny(in, `*?[\`); wild >= 0 {
		return !strings.HasPrefix(in[:wild], out) && !strings.HasPrefix(out, in[:wild])
	}
	return !strings.HasPrefix(in, out)
}

// eachListed is each for a listing in the order of keys. A picture waits only for those with the same stem.
func (f *manyRun) eachListed(ctx context.Context, l *folder.Lister, find func(folder.Find) error, found folder.Find) error {
	f.startsEarly = true
	var held []foundPicture
	err := f.catalog.Ahead(ctx, find, func(path, name string) error {
		settled := 0
		for settled < len(held) && l.Settled(held[settled].name, name) {
			settled++
		}
		err := passOn(held[:settled], found)
		l.Claim(path, name)
		held = append(held[settled:], foundPicture{path, name})
		return err
	})
	if err != nil {
		return err
	}
	return passOn(held, found)
}
