// Package find compares images by their features.
//
//	gradients ─► forms ───────────────┬─► topics ─► 128 bytes: such images ─┐
//	colours ──────────────────────────┤                                       ├─ Code
//	keypoints ─► words ─► weights ────┴─► topics ─►  72 bytes: this image ──┘
//	    └──────────────────────────────────────────► Detail, read for the best 50 only
//
// A Model has the vocabulary, the weights and the topics. It is learned from a sample of the images
// themselves. A Collection answers questions: it scans all Codes, checks the geometry of the likely
// copies (geometry.go), and orders the rest by their neighbours (search.go).
//
// # Laws
//
// A Model and its Codes depend on the set of images, not on their names, their order, or the
// number of ranks and threads. Features and terms are bytes, sums over images are integers, ties go
// to the lower index, and random numbers have fixed seeds. Another kind of processor may round
// differently.
//
// A shorter answer is the beginning of a longer one. No image, however empty, gives a NaN.
//
// # Terms
//
// The names come from text search. A word is a cluster of keypoint descriptors. An image's terms
// are its feature vector, and topics are the principal components of the terms. The kind of an
// image is what it shows; a copy is the same image, perhaps resized, turned or cropped. A Detail
// has an image's keypoints and its miniature, a tiny grey version.
package find
