// Package formats has the file formats. Each registers one raster.Format, which declares all that it
// can do; package raster asks only these declarations. Importing this package adds them to a program.
//
// A format connects its codec, which knows only bytes and samples, with the sources and the outputs
// of raster. toy_test.go is the shortest example.
//
// The laws of all formats, and most tests of single ones, are in package raster, since they read and
// write through it.
package formats
