package formats

import (
	"cmp"

	"halorun/internal/codec/deepzoom"
	"halorun/internal/codec/pyramid"
	"halorun/internal/notice"
	"halorun/internal/raster"
	"halorun/internal/storage"
)

var _ = raster.Register(raster.Format{
	Name: "dzi", Title: "Deep Zoom", Extensions: []string{"dzi"}, Order: 37,
	Kind:  raster.OutputKind{Folder: &deepZoomLayout},
	Reads: deepZoomDecoding,
	Writes: tilesEncoding("a pyramid in NAME_files, grey or RGB; JPEG tiles of quality 75, or PNG tiles", "jpeg",
		func(raster.Output) deepzoom.Scheme { return deepzoom.DZI{} }),
})

var _ = raster.Register(raster.Format{
	Name: "iiif", Title: "IIIF", Order: 38,
	Kind: raster.OutputKind{Folder: &storage.Folder{Roots: []string{deepzoom.IIIFDescription}, Owns: ownsInIIIF}},
	Writes: tilesEncoding("static tiles for level 0 of the Image API 3.0, grey or RGB; JPEG of quality 75, or PNG", "jpeg",
		func(o raster.Output) deepzoom.Scheme { return deepzoom.IIIF{ID: cmp.Or(o.BaseURL, ".")} }),
})

var _ = raster.Register(raster.Format{
	Name: "xyz", Title: "XYZ", Order: 39,
	Kind:   raster.OutputKind{Folder: &storage.Folder{Roots: []string{deepzoom.XYZDescription}, Owns: ownsInXYZ}},
	Writes: webMapEncoding(),
})

func webMapEncoding() raster.Encoding {
	e := tilesEncoding("the tiles of a web map, with TileJSON, grey or RGB; PNG, or JPEG of quality 75", "png",
		func(o raster.Output) deepzoom.Scheme {
			if o.BaseURL != "" {
				o.BaseURL += "/"
			}
			return deepzoom.XYZ{WebMap: o.Web, BaseURL: o.BaseURL}
		})
	e.WebMap = true
	return e
}

var deepZoomLayout = storage.Folder{Roots: []string{deepzoom.Description}, Files: deepzoom.TileFolder, Owns: ownsInDeepZoom}

// tilesEncoding returns the Encoding of a folder of tiles with a usual compression.
func tilesEncoding(doc, usual string, scheme func(raster.Output) deepzoom.Scheme) raster.Encoding {
	return raster.Encoding{
		Codec: "halorun/deepzoom", Doc: doc, ForScreens: true,
		Alpha: true, Quality: true,
		Compressions: []raster.Compression{{Name: "jpeg"}, {Name: "png", Least: 1, Most: 9, Usual: 1}}, Usual: usual,
		Levels: raster.AlwaysLevels, UsualQuality: 75, // as in libvips
		Container: func(o raster.Output) (pyramid.Container, error) { return tilesContainer(o, scheme(o)) },
	}
}

func tilesContainer(o raster.Output, scheme deepzoom.Scheme) (pyramid.Container, error) {
	d := deepzoom.Output{
		Width: o.Width, Height: o.Height, Scheme: scheme, Channels: o.Channels, Alpha: o.Alpha, Nodata: o.Nodata,
		Block: o.Block, PNG: !o.UsesJPEG(), Level: max(1, o.Level), Background: o.Background,
	}
	d.Quality, d.Fineness = JPEGQuality(o)
	if o.Alpha && !d.PNG && o.Background == nil {
		return nil, notice.Errorf("JPEG tiles cannot hold alpha; use option compression=png")
	}
	return deepzoom.NewWriter(d), nil
}
