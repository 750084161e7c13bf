// Package plan decides who computes what. Its functions are pure: they know no files, clocks or goroutines.
//
//	Job ──► Decide ──► Plan: a Stage for each stage of the chain, with the runs of rows of each lane
//	Pace of a lane ──► Judge.Hear ──► go on, finish, or plan again
//	an idle rank ──► Lenders.Next ──► the rank whose calls of user code it borrows
//
// The head calls them, and tells the others what they return. The files in testdata show plans as text.
//
// # Laws
//
// Each row that a stage still needs is in exactly one run, or is held by exactly one member.
//
// Members that leave or do not compute get no runs. What a leaving member holds is moved to ranks that stay.
//
// Where OUTPUT has segments or chunks, no run of the last stage begins inside one.
package plan
