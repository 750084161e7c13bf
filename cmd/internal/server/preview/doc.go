// Package preview computes parts of results while people choose operations.
//
//	upload ─► ranks decode it ─► layer 1:1 ─► layer 1:2 ─► layer 1:4 ─► …
//	                                 └───── kernels ─► area ─► losses of the format ─► PNG or JPEG
//
// At 100 % an area has the samples of the whole result. Smaller views come from a layer that is
// nearly as small, with smaller lengths. So views of all images take about the same time. Operations
// get the samples that ranks would get; what a screen cannot show is stretched last.
package preview
