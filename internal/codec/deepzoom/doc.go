// Package deepzoom reads and writes Deep Zoom images as libvips lays them out: NAME.dzi has the sizes, and
// NAME_files/LEVEL/COLUMN_ROW.jpeg are the tiles. Level 0 is one pixel, and each level is the next one halved,
// rounding up. It also writes the tiles of IIIF and of web maps, which differ only in their Scheme.
package deepzoom
