// Package pyramid describes pictures that are stored in blocks, at one size or at several.
//
//	level 0  ┌──┬──┬──┬─┐
//	         ├──┼──┼──┼─┤ ◄── a band: one row of blocks
//	         └──┴──┴──┴─┘
//	level 1  ┌──┬─┐       made from level 0 by a Reducer
//	         └──┴─┘
//
// A Container says how sizes round, how a block is encoded, and where it goes. It sees one block at a time,
// and knows neither ranks nor stores. Package internal/raster/cascade feeds it.
package pyramid
