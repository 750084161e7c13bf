// Package launcher starts the processes of a job on its hosts, watches them, and ends them.
//
//	halorun run ──fork──► halorun agent ──fork──► halorun rank × n        this machine
//	     │ control over the agent's stdin/stdout     control over a socket pair, descriptor 3
//	     └──ssh──► halorun agent ──fork──► halorun rank × n               another host
//	                    └──ssh──► halorun agent …               beyond Config.Fanout hosts
//
// The launcher (Run) runs in the process that the user started. An agent (Agent) is the one helper
// process of a host. It starts the host's ranks and forwards their messages, the lines that they
// print, and how they ended. A rank process calls Attach to learn its rank and to meet the other
// ranks. The description of the job passes through as opaque bytes.
//
// How an agent starts:
//
//	connect.go   which host connects to which; one attempt, its deadline, the agent's Hello
//	ssh.go       ssh's arguments
//	sshconfig.go what ssh's configuration says about a host
//	jump.go      many logins through one jump host
//	sshreason.go why ssh failed, and what users can do
//	stage.go     the script that a host's shell runs; sending the program to a host that lacks it
//	relay.go     ssh that an agent runs for the launcher
//
// What ends which process, so that none is left behind:
//
//	launcher dies    its agents' streams end, and the kernel signals the ranks on this machine:
//	                 agents kill their ranks; ranks here remove the files in Config.Remove
//	ssh dies         the agent's stream ends on both sides, with the same effect
//	agent dies       the kernel kills its ranks; the launcher sees the end of its stream
//	rank dies        its agent reports it; the launcher replaces the rank or ends the job
//	rank hangs       its agent kills it after it was silent for Config.Heartbeat
//	cable is cut     the launcher gives up the host after a silence of Config.Heartbeat;
//	                 the agent ends itself and its ranks earlier, unless its host is overloaded
//	job is stopped   ranks get a moment to report their progress, and are then killed
//
// The members of a job at one time form an epoch. When a member is lost, the launcher tells the
// other members (Gone), starts a replacement, and begins the next epoch (Start) with a new key.
// Ranks learn of both through their Membership. See job.go. A Fleet adds and removes hosts; their
// epochs are planned, and break no call (changes.go).
//
// A Link connects each rank with the launcher's caller, over the same streams (link.go). It outlasts
// epochs, and ends with the process of the rank. Package direct adds a faster way for its messages.
//
// Agents and ranks have their own process groups, so ^C in a terminal reaches only the launcher.
package launcher
