// Package roster decides who is a member of a job, and what happens next. It has no clock, socket,
// process or goroutine, so the same inputs always give the same actions.
//
//	messages of agents, losses, orders, the time ──► Roster.Step ──► actions, which the launcher does
//
// A host has at most one agent at a time. A seat is a rank of the job, and its member is the process
// that does its work now. The members at one time form an epoch.
//
//	loss        Gone ─► a new member for each vacant seat (replace.go, hosts.go) ─► next epoch
//	arrival     Reach ─► planned epoch with new seats ─► all have joined: the host works
//	departure   planned epoch in which its members get no work ─► they are drained
//	            ─► planned epoch without them ─► all have joined: Dismiss
//
// Ranks connect for a planned epoch while they still compute in the one before. A rank that has found
// no free slot after a loss leaves like those of a departure, once another host has arrived.
//
// For any order of inputs (TestLaws):
//
//   - Each epoch has a rank that stays, and its head on this machine. A member that has left never returns.
//   - A planned epoch begins only after all members have joined the one before.
//   - Commit comes once, after all members of one epoch have finished.
//   - Each order gets one answer, and only running agents get messages.
//   - When the faults end, so does the job.
package roster
