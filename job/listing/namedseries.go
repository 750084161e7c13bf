package listing

import (
	"cmp"
	"context"
	"path"
	"slices"
	"strings"

	"halorun/internal/storage"
)

// SplitByReader replaces each group of several files by the images that the Reader finds in it. g
// has no axes. The Reader gets each group alone, or else it could join the files of two.
func (c *Catalog) SplitByReader(ctx context.Context, g *Grouping, groups []*Group, left *Omitted) ([]*Group, error) {
	// Many groups at a time give all ranks headers to read.
	images, omitted, errs := make([][]*Group, len(groups)), make([]Omitted, len(groups)), make([]error, len(groups))
	storage.LookUp(len(groups), func(i int) { images[i], errs[i] = c.splitGroup(ctx, g, groups[i], &omitted[i]) })
	for _, own := range omitted {
		left.unused += own.unused
	}
	return slices.Concat(images...), cmp.Or(errs...)
}

func (c *Catalog) splitGroup(ctx context.Context, g *Grouping, group *Group, left *Omitted) ([]*Group, error) {
	if len(group.Members) == 1 {
		return []*Group{group}, nil
	}

	// Images are named from the group's last folder without a wildcard.
	pattern := g.filled(g.parts.match(group.Name), "")
	dir := path.Dir(pattern)
	for dir != "." && !strings.HasPrefix(group.Name, dir+"/") {
		dir = path.Dir(dir)
	}
	var files []Found
	for _, name := range group.Members {
		files = append(files, Found{g.base + name, strings.TrimPrefix(name, dir+"/")})
	}

	images, err := c.GroupByReader(ctx, files, left)
	if err != nil {
		return nil, err
	}

	for _, image := range images {
		name := pattern
		if len(images) > 1 {
			name += "/" + image.Name
			g.groupOf.Store(name, pattern)
		}
		image.Found = Found{g.base + name, name}
	}
	return images, nil
}

// cutSeries returns the name of an image's group. If the group has several images, series is the
// rest of the name, with its first slash.
func (g *Grouping) cutSeries(name string) (group, series string) {
	if pattern, ok := g.groupOf.Load(name); ok {
		group = pattern.(string)
		return group, name[len(group):]
	}
	return name, ""
}
