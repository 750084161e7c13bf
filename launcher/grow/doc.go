// Package grow gets machines for a job or a server while work waits, and gives them back.
//
//	policy.go     how many machines are wanted; it has no clock and no effects
//	grower.go     asks for that number, and lets the machines join and leave
//	script.go     one call of the user's script
//	account.go    the note of what was requested, and the final call with 0
//	watcher.go    the process that makes the final call after a crash
//
// The provider is the user's script. It is called with the number of machines that are wanted, and
// prints the hosts that exist. The boot time runs from a request until a machine has joined the
// job. A machine that takes much longer is late: it may still join, but growing goes on without it.
package grow
