// Package compute runs what package recipe describes. Ranks, folders and the server share it. It knows no network.
//
//	recipe.Image ─► NewLayout ─► Layout.Next ─► Part ─► a plan ─► runs of rows
//	                                                                    │
//	                   tiles ◄─ Layout.Run ◄─ Thread.Compute ◄─ Layout.Tasks
//
// Plans, ledgers and recovery know only runs of rows. A Layout says what these rows stand for:
//
//	plane      the rows of one image
//	sections   the rows of each range of columns
//	stack      the rows of each plane
//	volumes    the same rows of successive planes, for a chain that works along z
//
// The last three use the layout plane for each plane of a task. Plans see them as a tall image: one
// whose rows stand for the rows of all planes or sections.
//
// Thread.All computes a whole job in one goroutine, with the same layouts. Prepare and TryAll find
// out before a job what only its pixels or the user's code can tell.
//
// # Laws
//
// The tasks of some runs have each of their rows once, in their order. Only blocks of user code may be left out.
//
// A thread takes no row from Thread.Rows that Layout.Reads has not announced, since other ranks count on that list.
//
// The samples of a row do not depend on the layout, nor on the task or the tile in which it is computed.
package compute
