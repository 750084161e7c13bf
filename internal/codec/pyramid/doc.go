// Package pyramid describes images that are stored in chunks, at one size or at several.
//
//	level 0  ┌──┬──┬──┬─┐
//	         ├──┼──┼──┼─┤ ◄── a chunk row
//	         └──┴──┴──┴─┘
//	level 1  ┌──┬─┐       made from level 0 by a Reducer
//	         └──┴─┘
//
// A Container says how sizes round, how a chunk is encoded, and where it goes. It sees one chunk at a time,
// and knows neither ranks nor stores. Package internal/raster/cascade feeds it.
//
// A chunk is encoded into one or more pieces, such as a tile and its mask. The level above is the
// next larger level. The sources of a pixel are the pixels that it covers there, and together they
// are its box: 2 along each axis, or parts of 3 where an odd side was rounded down. In code,
// across, down and deep are the axes x, y and z.
package pyramid
