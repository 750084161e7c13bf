package metadata

import "halorun/internal/notice"

// Carried calls Capacity.Carried for a format of package raster, which only external tests can import.
var Carried func(format string, channels int, m Metadata) (Metadata, notice.List)
