// Package launcher starts the processes of a job on its hosts, watches them, and ends them.
//
//	halorun run ──fork──► halorun rank × n                                this machine
//	     ├──ssh, srun──► halorun agent ──fork──► halorun rank × n         another host
//	     │                    └──ssh──► halorun agent …                   beyond Config.Fanout hosts
//	     ◄──TLS── halorun join, or a task of an engine ──fork──► halorun rank × n
//
// Each host has an agent. The agent of this machine is not a process: it runs as goroutines of the
// launcher (agent.Here), and control messages reach it over a socket pair. They reach an agent that
// ssh or srun has started over its stdin and stdout, and a rank over a socket pair, descriptor 3.
//
// The launcher (Run) runs in the process that the user started. The description of the job passes
// through as opaque bytes. The parts are:
//
//	transport   how an agent is reached; tree.go and relay.go say which host connects to which
//	roster      who is a member and what happens next; job.go feeds it, actions.go obeys it
//	agent       starts and watches the ranks of a host
//	client      the side of a rank process
//	process     the operating system: processes, their streams, and sockets
//	control     the messages between them
//	tunnel      connects ranks with the head through these messages, where TCP cannot
//
// A job may begin before all hosts are ready (start.go):
//
//	logins ─► program ─► sent files ─► ready ─┬─ in time ─► the first epoch
//	                                          └─ late ─► a planned epoch ─► its verdict ─► commit
//
// What ends which process, so that none is left behind:
//
//	launcher dies    all its streams end: agents on other hosts kill their ranks; ranks on this
//	                 machine remove the files in Config.Remove and exit, even if they were stopped
//	ssh dies         the agent's stream ends on both sides, with the same effect
//	agent dies       on another host: the kernel kills its ranks; the launcher sees its stream end
//	rank dies        its agent reports it; the launcher replaces the rank or ends the job
//	rank hangs       its agent kills it after it was silent for Config.Heartbeat
//	cable is cut     the launcher gives up the host after a silence of Config.Heartbeat;
//	                 the agent ends itself and its ranks earlier, unless its host is overloaded
//	job is stopped   ranks get a moment to report their progress, and are then killed
//
// A Fleet adds and removes hosts. A control.Link connects each rank with the launcher's caller, over
// the same streams. It outlasts epochs, and ends with the process of the rank. Package direct adds a
// faster way for its messages.
//
// Ranks, ssh and srun have their own process groups, so ^C in a terminal reaches only the launcher.
package launcher
