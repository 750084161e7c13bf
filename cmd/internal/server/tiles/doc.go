// Package tiles cuts any readable image into the tiles that 'halorun view' shows.
//
//	Image ─► plane (a page and its bands) ─► level ─► area ─► view (channels) ─► display ─► PNG
//
// Where channels are pages, a view takes its bands from several planes. Labels are an Image of their own,
// whose tiles are picked on the grid of the image under them.
//
// A plane has a level for about each half of its size. Those that the file lacks are halves of the level
// above. A level gets its samples in one of three ways:
//
//	stored     the file's blocks are decoded in chunks, which a cache keeps
//	halved     chunks are computed from the level above, and kept in the same cache
//	overview   one pass over a stored level writes the rows into a scratch file
//
// An overview is made where a tile would otherwise take long: for levels far below a stored one, and for
// files that are not decoded in small blocks. Its finished rows are shown while it is made.
//
// A page is one 2D image of the file, and a band is one sample of each of its pixels. A Look is the
// user's choice of page, bands and ranges, and a view is a Look with its planes open. Labels are an
// image whose samples number objects. They are picked, that is resampled by the nearest neighbour,
// and never averaged. Inks are stored bands, such as CMYK, that the reader converts to RGB.
package tiles
