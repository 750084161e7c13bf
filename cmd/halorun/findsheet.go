package main

import (
	"fmt"
	"os"
	"slices"

	"halorun/internal/files"
	"halorun/ranks/find"
	"halorun/ranks/find/labels"
	"halorun/ranks/find/sheet"
	"halorun/ranks/raster"
)

// printMatchSheet prints the page of find --html. It closes query.
func (f finder) printMatchSheet(query *os.File, name string, matches []find.Match) error {
	asked := sheet.Picture{Name: labels.Cell(name), Thumbnail: func() []byte {
		return f.orWarn(sheet.Thumbnail(f.c.Context, query, name, f.read))
	}}
	var copies, similar []sheet.Picture
	for _, m := range matches {
		if p := f.sheetPicture(m.N, formatShare(m.Score)); m.Score > find.CopyScore {
			copies = append(copies, p)
		} else {
			similar = append(similar, p)
		}
	}
	sections := slices.DeleteFunc([]sheet.Section{
		{Heading: "Query", Pictures: []sheet.Picture{asked}}, {Heading: "Copies", Pictures: copies}, {Heading: "Nearest other pictures", Pictures: similar},
	}, func(s sheet.Section) bool { return len(s.Pictures) == 0 })
	if len(matches) == 0 {
		sections = append(sections, sheet.Section{Heading: "Nothing similar"})
	}
	return sheet.Write(f.c.App.Writer, "Pictures like "+asked.Name, sections)
}

// printGroupSheet prints the page of find --duplicates --html.
func (f finder) printGroupSheet(groups [][]int) error {
	sections := make([]sheet.Section, len(groups))
	for i, group := range groups {
		sections[i].Heading = fmt.Sprintf("Group %d of %d", i+1, len(groups))
		for _, n := range group {
			sections[i].Pictures = append(sections[i].Pictures, f.sheetPicture(n, ""))
		}
	}
	if len(groups) == 0 {
		sections = append(sections, sheet.Section{Heading: "No duplicates"})
	}
	return sheet.Write(f.c.App.Writer, "Near copies in "+labels.Cell(f.c.Args().First()), sections)
}

func (f finder) sheetPicture(n int, score string) sheet.Picture {
	name := labels.Cell(f.shown(n))
	return sheet.Picture{Name: name, Score: score, Thumbnail: func() []byte {
		file, _, err := files.OpenRegular(f.Path(n), os.O_RDONLY)
		if err != nil {
			return f.orWarn(nil, &raster.InputError{Name: name, Err: err})
		}
		read := f.read
		if raster.IsPicture(f.Path(n)) {
			read.Geometry = nil // only QUERY is raw
		}
		return f.orWarn(sheet.Thumbnail(f.c.Context, file, name, read))
	}}
}

// orWarn turns an error into a warning, since pictures may have gone after they were indexed.
func (f finder) orWarn(thumbnail []byte, err error) []byte {
	if err != nil {
		f.log.Warn("warning: no thumbnail: " + message(err))
		return nil
	}
	return thumbnail
}
