package metadata_test

import (
	"halorun/internal/metadata"
	"halorun/internal/notice"
	"halorun/internal/raster"
	_ "halorun/internal/raster/formats"
)

func init() {
	metadata.Carried = func(format string, channels int, m metadata.Metadata) (metadata.Metadata, notice.List) {
		f := raster.Named(format)
		return f.Writes.Meta.Carried(f.Title, channels, m)
	}
}
