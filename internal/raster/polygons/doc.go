// Package polygons reads GeoJSON, and draws it on the grid of an image.
//
//	file ─► Parse ─► Set ─► Projected ─► Draw ─► Drawing ─► Spans ─► Source, Census, or the rows of a mask
//
// A pixel gets the number of the last feature that holds its centre, and otherwise 0. Features count from 1. Centres
// that lie exactly on an edge are decided as gdal_rasterize decides them.
//
// For measuring, a Drawing also has source.Zones, with which features may have all their pixels,
// or the parts of pixels that they cover.
//
// Each process keeps the corners of all polygons, but no pixels.
package polygons
