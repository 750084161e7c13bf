// Package resample computes the pixels of one grid from those of another, with GDAL's weights.
//
//	rows of the source ─► weighted along x ─► added to the open rows of the result ─► rounded
//
// Both grids have parallel axes. A pixel's value depends neither on the area in which it is computed nor on
// the processor. Missing samples have no weight. The arithmetic is that of float64, so integers beyond 2⁵³
// are rounded.
package resample
