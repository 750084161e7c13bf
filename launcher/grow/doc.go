// Package grow gets machines for a job or a server while work waits, and gives them back.
//
//	policy.go     how many machines are wanted; it has no clock and no effects
//	grower.go     asks for that number, and lets the machines join and leave
//	script.go     one call of the user's script
//	account.go    the note of what was requested, and the final call with 0
//	watcher.go    the process that makes the final call after a crash
package grow
