// Package server is the HTTP interface of 'halorun serve'. It receives images, has ranks compute
// them, and hands out the results. Its process reads only the headers of images.
//
//	request ── guard ── admission ──► convert ─────────────► Ranks ──► answer
//	                              └─► jobs ──► store ──► feeder ──► Ranks ──► store
//
// The guard decides who may ask, the admission how much, and the store keeps what was accepted.
//
// Ranks are the worker processes. An order is the parsed parameters of a request: the operations,
// and how to read and write. A job is a list of images with one order. An upload is a file that a
// client sends in parts, for later jobs and previews. A problem is an error with an HTTP status and
// a text for the client. A notice says what was changed or dropped in a result. A stack is an image
// of several pages.
package server
