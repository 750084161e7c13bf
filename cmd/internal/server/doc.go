// Package server is the HTTP interface of 'halorun serve'. It receives images, has ranks compute
// them, and hands out the results. Its process reads only the headers of images.
//
//	request ── guard ── admission ──► convert ─────────────► Ranks ──► answer
//	                              └─► jobs ──► store ──► feeder ──► Ranks ──► store
//
// The guard decides who may ask, the admission how much, and the store keeps what was accepted.
package server
