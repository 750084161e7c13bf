// Package scratch stores data that does not fit into memory in a temporary file, which is deleted
// when it is closed.
package scratch
