// Package vrt reads the XML of GDAL's virtual rasters, and says how their sources make an image. It opens
// no source.
//
//	XML ─► Parse ─► Dataset ─► Under: the Layers of an area ─► Axis: their pixels ─► Brush: their samples
//
// The samples are those that GDAL gives when it reads the whole image at once. At the edges of resampled
// sources, GDAL's result for a smaller window may differ; this package's does not depend on the window.
package vrt
