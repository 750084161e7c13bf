package main

import (
	"fmt"
	"slices"

	"halorun/internal/raster"
	"halorun/internal/recipe"
	"halorun/job/listing"
	"halorun/ranks/find"
	"halorun/ranks/find/index"
	"halorun/ranks/find/labels"
	"halorun/ranks/find/sheet"
)

// printMatchSheet prints the page of find --html.
func (f finder) printMatchSheet(query *recipe.Reduced, name string, matches []find.Match) error {
	asked := sheet.Image{Name: labels.Cell(name), Thumbnail: func() *recipe.Reduced { return query }}
	var copies, similar []sheet.Image
	for _, m := range matches {
		p := f.sheetImage(m.N, formatShare(m.Score))
		if m.Score > find.CopyScore {
			copies = append(copies, p)
		} else {
			similar = append(similar, p)
		}
	}
	sections := slices.DeleteFunc([]sheet.Section{
		{Heading: "Query", Images: []sheet.Image{asked}}, {Heading: "Copies", Images: copies}, {Heading: "Nearest other images", Images: similar},
	}, func(s sheet.Section) bool { return len(s.Images) == 0 })
	if len(matches) == 0 {
		sections = append(sections, sheet.Section{Heading: "Nothing similar"})
	}
	return sheet.Write(f.c.App.Writer, "Images like "+asked.Name, sections)
}

// printGroupSheet prints the page of find --duplicates --html.
func (f finder) printGroupSheet(groups [][]int) error {
	sections := make([]sheet.Section, len(groups))
	for i, group := range groups {
		sections[i].Heading = fmt.Sprintf("Group %d of %d", i+1, len(groups))
		for _, n := range group {
			sections[i].Images = append(sections[i].Images, f.sheetImage(n, ""))
		}
	}
	if len(groups) == 0 {
		sections = append(sections, sheet.Section{Heading: "No duplicates"})
	}
	return sheet.Write(f.c.App.Writer, "Near copies in "+labels.Cell(f.name), sections)
}

func (f finder) sheetImage(n int, score string) sheet.Image {
	name := labels.Cell(f.shown(n))
	return sheet.Image{Name: name, Score: score, Thumbnail: func() *recipe.Reduced {
		small, err := f.reduceIndexed(f.Path(n), name)
		if err != nil { // images may have gone after they were indexed
			f.log.Warn("warning: no thumbnail: " + message(err))
		}
		return small
	}}
}

func (f finder) reduceIndexed(path, name string) (*recipe.Reduced, error) {
	path, err := f.stores.Admit(path) // anyone may have written the index
	if err != nil {
		return nil, err
	}
	file, err := listing.Open(f.c.Context, f.stores.Store, path)
	if err != nil {
		return nil, &raster.InputError{Name: name, Err: err}
	}
	// The other flags describe QUERY alone.
	return index.Reduce(f.c.Context, file, name, f.Samples.Fill(raster.Options{MaxPixels: f.read.MaxPixels}))
}
