// Package preview computes parts of results while people choose operations.
//
//	upload ─► ranks decode it ─► layer 1:1 ─► layer 1:2 ─► layer 1:4 ─► …
//	                                 └───── kernels ─► area ─► losses of the format ─► PNG or JPEG
//
// At 100 % an area has the samples of the whole result. Smaller views come from a layer that is
// nearly as small, with smaller lengths. So views of all images take about the same time. Operations
// get the samples that ranks would get; what a screen cannot show is stretched last.
//
// A copy is an upload that is decoded into raw rows on the disk. Its layers are the levels of a
// pyramid: layer 0 has the full size, and each further layer has half the sides. On a smaller
// layer, the lengths in operations, such as the size of a blur, shrink alike. A chain is a list of
// operations, and an excerpt (kernels.Excerpt) computes one area of its result. A guess is a
// quicker excerpt that only approximates the operations that depend on the whole image.
package preview
