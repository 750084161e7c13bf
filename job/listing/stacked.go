package listing

import (
	"context"
	"fmt"
	"io/fs"
	"math"
	"slices"
	"sync"

	"halorun/internal/raster"
	"halorun/internal/raster/links"
	"halorun/internal/storage"
	"halorun/internal/storage/anywhere"
	"halorun/internal/worker"
	"halorun/ranks/folder"
)

// AddGroup makes a group known to Entry and to the Pairing. It must not run concurrently with them.
func (c *Catalog) AddGroup(g *Group) error {
	path, err := storage.Abs(g.Path)
	if c.groups == nil {
		c.groups = make(map[string]*Group)
	}
	c.groups[path] = g
	c.Pairing.AddGroup(g)
	return err
}

// Group returns the group with an absolute path, or nil.
func (c *Catalog) Group(path string) *Group { return c.groups[path] }

// groupEntry describes a group. The rank that gets it reads the headers of its files.
func (c *Catalog) groupEntry(ctx context.Context, path string, g *Group) (folder.Entry, error) {
	if g.Images != nil {
		return c.readerEntry(ctx, path, g.Images)
	}
	e, err := folder.Entry{In: path, Store: c.Store}, g.Err
	if err == nil {
		e.Links, err = describeList(ctx, c.Store, c.Stacking.Reader, g.Files, func(f raster.Files) ([]byte, error) { return f.Unchecked(c.Stacking) })
	}
	if err != nil {
		return e, &raster.InputError{Err: err}
	}
	e.Size, e.ModTime = e.Links.Bytes, e.Links.ModTime
	return e, nil
}

// describeList returns the Set of files, whose root is made by encode. reader may be nil.
func describeList(ctx context.Context, store anywhere.Store, reader *worker.Reader, files raster.Files, encode func(raster.Files) ([]byte, error)) (*links.Set, error) {
	paths, err := Absolute(files.Names)
	if err != nil {
		return nil, err
	}
	files.Names = slices.Clone(paths)
	for i, path := range paths {
		if raster.ShapeOf(path) != storage.OwnRoot || raster.ByExtension(path).Links() {
			if files.Names[i], err = store.Root(ctx, path, raster.ShapeOf); err != nil {
				return nil, err
			}
		}
	}

	list, err := encode(files)
	if err != nil {
		return nil, err
	}
	set, err := links.DescribeList(ctx, store, list, reader, paths)
	if err != nil {
		return nil, err
	}
	return set.Extend(ctx, store, math.MaxInt)
}

// Absolute is storage.Abs for many paths.
func Absolute(paths []string) (all []string, _ error) {
	here := sync.OnceValues(func() (string, error) { return storage.Abs(".") })
	for _, path := range paths {
		if !storage.IsAbs(path) {
			dir, err := here()
			if err != nil {
				return nil, err
			}
			path = storage.Join(dir, path)
		}
		all = append(all, storage.Clean(path))
	}
	return all, nil
}

// AddGroup makes Names pair the files of a group one by one. p may be nil.
func (p *Pairing) AddGroup(g *Group) {
	if p != nil && g.Images == nil {
		p.groups[g.Name] = g
	}
}

// stacked returns partner i of a group, given the partners of each of its files. The partner lies
// along the axes along which its name changes. If there are none, it is one file.
func stacked(g *Group, each [][]Partner, i int, whole raster.With) Partner {
	// The grid *_B04_*.tif is the group's own B04_10m, although no B04_60m exists for its B01_60m.
	if whole.Name == raster.GridName {
		members := g.paths()
		isMember := func(of []Partner) bool { return members[of[i].File] }
		isOther := func(of []Partner) bool { return !isMember(of) }
		if n := slices.IndexFunc(each, isMember); n >= 0 && slices.ContainsFunc(each, isOther) {
			return each[n][i]
		}
	}

	own := Partner{With: whole}
	repeated := make([]bool, len(each))
	for _, a := range g.Files.Axes {
		stride := g.Files.Stride(a.Name)
		follows := func(n int) bool { return n/stride%a.Size > 0 } // another file along the axis

		changes := false
		for n := range each {
			changes = changes || (follows(n) && each[n][i].File != each[n-stride][i].File)
		}
		if changes {
			own.Files.Axes = append(own.Files.Axes, a)
			continue
		}
		for n := range each {
			repeated[n] = repeated[n] || follows(n)
		}
	}
	if own.Files.Axes == nil {
		return each[0][i]
	}

	for n := range each {
		if !repeated[n] {
			own.Files.Names = append(own.Files.Names, each[n][i].File)
		}
	}
	own.Along = own.Files.Along()
	own.MayNeedReader = own.MayNeedReader && (own.Form != "" || raster.ByExtension(own.Files.Names[0]).Name == "")
	return own
}

// DescribeStacked describes a partner that has Files. Errors name it.
func (p *Pairing) DescribeStacked(ctx context.Context, partner Partner) (*links.Partner, error) {
	var reader *worker.Reader
	if partner.MayNeedReader {
		reader = p.read.Reader
	}
	set, err := describeList(ctx, p.store, reader, partner.Files, func(f raster.Files) ([]byte, error) { return f.AsPartner(partner.With, p.read) })
	if err != nil {
		return nil, partner.Blame(err)
	}
	for _, name := range partner.Files.Names {
		if set.Files < len(partner.Files.Names) && p.store.IsMissing(ctx, name) {
			return nil, partner.Blame(fmt.Errorf("%s: %v", name, fs.ErrNotExist))
		}
	}
	return links.DescribeStacked(ctx, partner.With, set)
}
