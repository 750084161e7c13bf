package listing

import (
	"errors"

	"halorun/internal/lazy"
	"halorun/internal/notice"
	"halorun/internal/raster/polygons"
	"halorun/ranks/folder"
)

// mostPolygonName leaves room for a stem in the 255 bytes of a file's name.
const mostPolygonName = 200

// appendPolygons appends an entry for each polygon that lies in an image.
func (l *Lister) appendPolygons(all []*folder.Entry, image folder.Entry, in source) ([]*folder.Entry, *Clash) {
	image.Out, _ = in.pattern.Name(in.name, in.n, in.page) // for its format; out reports the error
	inside, err := l.Polygons(&image)
	if err != nil {
		return all, &Clash{Why: notice.TextOf(err), Kind: notice.BlameOf(err).Kind, Isolated: !errors.Is(err, polygons.ErrNoProperty)}
	}

	pattern := *in.pattern
	for _, polygon := range inside {
		if len(polygon.Name) > mostPolygonName {
			return all, &Clash{Why: notice.Textf("the name of polygon %d has more than %d bytes; name another property in option patches", polygon.Number, mostPolygonName)}
		}
		e, own := image, pattern
		e.Polygon, own.polygon = polygon, withinName(polygon.Name)
		in.Source, in.pattern = e.Source(), &own

		var clash *Clash
		if e.Out, clash = l.out(in); clash != nil {
			return all, clash
		}
		all = append(all, &e)
	}
	return all, nil
}

// notInPolygonNames matches what would end the name of a file or a line, or choose another format.
var notInPolygonNames = lazy.Regexp(`[/\\\p{Cc}]|\.((?i:ome)$)`)

func withinName(value string) string { return notInPolygonNames().ReplaceAllString(value, "_$1") }
