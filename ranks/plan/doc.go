// Package plan decides who computes what. Its functions are pure: they know no files, clocks or goroutines.
//
//	Costs of a row ──► Weights of the members, for the first plan
//	Job ──► Decide ──► Plan: a Stage for each stage of the chain, with the runs of rows of each thread
//	Pace of a thread ──► Judge.Hear ──► go on, finish, or plan again
//	an idle rank ──► Lenders.Next ──► the rank whose calls of user code it borrows
//
// The head calls them, and tells the others what they return. The files in testdata show plans as text.
//
// # Runs
//
// A rank gets one run of tiles if INPUT and OUTPUT allow random access, or if ranks write their own parts.
// If a file is a stream, tiles are dealt in turn, and members with less weight miss turns. If INPUT has
// chunks and OUTPUT is a stream, chunk rows are dealt in turn, and the sink keeps what arrives early.
//
// If a single rank reads any rows of INPUT, OUTPUT is compressed and the chain has a halo, threads get long runs of small
// tiles in turn. They then repeat few rows of the halo, and only encoded segments wait for their place.
//
// Runs begin where a chunk row of INPUT does. With fewer than eight chunk rows a thread, they may begin elsewhere, so
// that all threads have work.
//
// A plan knows one grid of chunks. If a partner's chunk rows consist of INPUT's, runs begin at those. Otherwise both
// neighbours decode the partner's chunk row at a border between them. A second exchange of halos would save that one
// row for each rank, but would need a second plan for every route.
//
// # Laws
//
// Each row that a stage still needs is in exactly one run, or is held by exactly one member.
//
// Members that leave or do not compute get no runs. What a leaving member holds is moved to ranks that stay.
//
// Where OUTPUT has segments or chunks, no run of the last stage begins inside one.
//
// # Terms
//
// A run is a range of successive rows, which a thread computes tile by tile. A member is a process
// of the job; it holds the rows that it has finished or restored before this plan. A chunk row is
// one row of a file's compressed tiles, or one strip. A segment is a run of OUTPUT's rows that is
// encoded by itself. A partner is a further input that is read beside INPUT.
package plan
