// Package tasks makes one job of the identical processes that srun, mpirun or Kubernetes has started.
// Task 0 runs the command. Each other task lends it an agent, as 'halorun join' does.
//
//	task 0 (Conduct)                            other tasks (Follow)
//	listen, Announce ───── Rendezvous ─────►    Find: addresses and key
//	                 ◄──── session ─────────    index, command line, memory
//	for each launch  ───── "agent" ────────►
//	                 ◄──── second connection    runs the agent, which starts one rank
//	End              ───── exit status ────►    ends with it
//
// Both connections are those of package join. A session lasts as long as the command, which may launch
// ranks several times. Ranks are children of their task, so the engine does not notice when one is
// replaced.
//
// Laws:
//
//   - No task ends with an error before task 0 has printed why, since mpirun then kills all others.
//   - A task that has met task 0 prints nothing, unless it loses task 0.
//   - The key passes only through PMI, a file that only the user can read, or a file that the user names.
//
// The engine is the program that has started the tasks: srun, mpirun or Kubernetes.
package tasks
