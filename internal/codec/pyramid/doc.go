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
package pyramid
