// Package vrt reads the XML of GDAL's virtual rasters, and says how their sources make an image. It opens
// no source.
//
//	XML ─► Parse ─► Dataset ─► Under: the Layers of an area ─► Axis: their pixels ─► Brush: their samples
//
// A source is an element of the XML that puts a rectangle of one band of a file into one band of
// the image. A Layer joins the sources with the same file, rectangles and resampling, and has a
// Pick for each. A key is a source's NODATA value: samples that equal it are not painted.
//
// The samples are those that GDAL gives when it reads the whole image at once. At the edges of resampled
// sources, GDAL's result for a smaller window may differ; this package's does not depend on the window.
package vrt
