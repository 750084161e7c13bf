// Package python is the source of an array that a reader in Python has opened.
//
// Its interpreters are those of user code, and outlast an image. A library is always asked for the same cells of whole
// chunks, so its samples cannot depend on the plan. The launcher opens INPUT, too, since it checks the job against the header.
package python
