// Package roster decides who is a member of a job, and what happens next. It has no clock, socket,
// process or goroutine, so the same inputs always give the same actions.
//
//	messages of agents, losses, orders, the time ──► Roster.Step ──► actions, which the launcher does
//
// A host has at most one agent at a time. A seat is a rank of the job, and its member is the process
// that does its work now. The members at one time form an epoch.
//
//	loss        Gone ─► a new member for each vacant seat (replace.go, hosts.go) ─► next epoch
//	link fails  Gone ─► next epoch with the same members ─► it still fails: loss of a host (stuck.go)
//	arrival     Reach ─► planned epoch with new seats ─► all have joined: the host works
//	late host   its first login ends after the job has begun ─► arrival (late.go)
//	recall      a lost host ─► Reach, at growing intervals (recall.go) ─► arrival
//	outage      no host is left ─► wait for a recall (outage.go) ─► else a standby or the head takes over
//	departure   planned epoch in which its members get no work ─► they are drained
//	            ─► planned epoch without them ─► all have joined: Dismiss
//	failure     user code fails ─► a second member computes the block (retry.go) ─► it succeeds there,
//	            repeatedly ─► departure of the first member's host, and arrival of a spare (aside.go)
//	slow host   the others idle ─► evidence (slow.go) ─► departure, while the others go on (sideline.go) ─► recall
//	slow load   an epoch without the host (loading.go) ─► it has loaded the code ─► arrival
//
// Ranks connect for a planned epoch while they still compute in the one before. A rank that has found
// no free slot after a loss leaves like those of a departure, once another host has arrived.
//
// A member is drained once it has handed its finished work over to the others. A rank or a host is
// set aside if it must leave because work fails there. A barred host takes over no lost ranks. A
// crowded rank replaces a lost one on a host without a free slot. A notice is a warning that a host
// will soon be taken away. The head has INPUT and OUTPUT, and runs on the launcher's machine.
//
// For any order of inputs (TestLaws):
//
//   - Each epoch has a rank that stays, and its head on this machine. A member that has left never returns.
//   - A planned epoch begins only after all members have joined the one before.
//   - Commit comes once, after all members of one epoch have finished, and all required hosts have started.
//   - With Config.KeepSlots, only this machine gets more ranks than it has slots.
//   - With Config.FixedSize, no loss or recall changes the number of ranks. Orders, notices, retries,
//     spares, skipped hosts and Config.Shrink still may.
//   - Each order and each retry gets an answer, and only running agents get messages.
//   - When the faults end, so does the job.
package roster
