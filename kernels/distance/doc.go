// Package distance computes the exact Euclidean distance from each pixel to the nearest target: a
// pixel of an object, or of the background.
//
// The transform is separable (Saito and Toriwaki, 1994). The first axis needs only the nearest
// target in each direction. Each further axis takes the lower envelope of parabolas (envelope.go).
//
//	a plane:   marks ─► along y: plane.go, reader.go ─────────────────► along x: line.go
//	a volume:  marks ─► along z, and then along y: volume.go ─────────► along x: line.go
//
// A rank keeps only the marks of its rows, or the samples if the result has labels. For each block
// of rows, it also keeps the nearest targets above and below it. Ranks pass these on from top to
// bottom and back, and exchange nothing else. So a row of the result depends on no division of the
// work.
//
// A Volume reads a window of the planes within the limit. Without a limit, it reads a Solid, for which each rank gets the
// marks of all others. For labels within a near limit, the rows of a plane pass through a Volume as planes of one row.
package distance
