package listing

import (
	"context"
	"path"
	"strings"
)

// SplitByReader replaces each group of several files by the images that the Reader finds in it. g
// has no axes. The Reader gets each group alone, or else it could join the files of two.
func (c *Catalog) SplitByReader(ctx context.Context, g *Grouping, groups []*Group, left *Omitted) (all []*Group, _ error) {
	for _, group := range groups {
		if len(group.Members) == 1 {
			all = append(all, group)
			continue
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

		var own Omitted
		images, err := c.GroupByReader(ctx, files, &own)
		if err != nil {
			return nil, err
		}
		left.unused += own.unused

		for _, image := range images {
			name := pattern
			if len(images) > 1 {
				name += "/" + image.Name
				g.groupOf.Store(name, pattern)
			}
			image.Found = Found{g.base + name, name}
		}
		all = append(all, images...)
	}
	return all, nil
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
