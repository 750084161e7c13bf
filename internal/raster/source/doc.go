// Package source is the contract between all that delivers samples and all that reads them.
//
//	file ─► a format's parser ─► Header ─► File.Open(Request) ─► Source ─► views ─► Checked ─► Cache
//
// A Source reads boxes of one plane, or of the planes of a layer, which share their chunks. Planes opens the sources of a
// stack. A format describes its stored samples in a Header, and gives its codec to a Decoder. One step, the same for all
// formats, turns stored samples into those of the Request. A source knows nothing else of the job.
//
// # Laws
//
// Package sourcetest checks them.
//
// Any box equals the same part of the whole image, in any order, and from any number of goroutines. Chunks only says which
// boxes are cheap.
//
// If each chunk is read once, no more is decoded than for the whole image at once.
//
// Prefetch changes no sample, and Read writes no byte outside its box.
package source
