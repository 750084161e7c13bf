package metadata_test

import (
	"halorun/ranks/raster"
	"halorun/ranks/raster/metadata"
)

func init() {
	metadata.Carried = func(format string, channels int, m metadata.Metadata) (metadata.Metadata, []string) {
		f := raster.Named(format)
		return f.Writes.Meta.Carried(f.Title, channels, m)
	}
}
