package formats

import (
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
	Writes: raster.Encoding{
		Code:  raster.Code{Codec: "halorun/deepzoom", Doc: "a pyramid in NAME_files, grey or RGB; JPEG tiles of quality 75, or PNG tiles"},
		Alpha: true, Quality: true,
		Compressions: []raster.Compression{{Name: "jpeg"}, {Name: "png", Least: 1, Most: 9, Usual: 1}}, Usual: "jpeg",
		Levels: raster.AlwaysLevels, UsualQuality: 75, // as in libvips
		Container: deepZoomContainer,
	},
})

var deepZoomLayout = storage.Folder{Roots: []string{deepzoom.Description}, Files: deepzoom.TileFolder, Owns: ownsInDeepZoom}

func deepZoomContainer(o raster.Output) (pyramid.Container, error) {
	d := deepzoom.Output{
		Size: pyramid.Size{Width: o.Width, Height: o.Height}, Channels: o.Channels, Alpha: o.Alpha, Block: o.Block,
		PNG: !o.UsesJPEG(), Level: o.Level,
	}
	d.Quality, d.Fineness = JPEGQuality(o)
	if o.Alpha && !d.PNG {
		return nil, notice.Errorf("JPEG tiles cannot hold alpha; use option compression=png")
	}
	return deepzoom.NewWriter(d), nil
}
