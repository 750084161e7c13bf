// Package exif reads and edits EXIF data, which has the structure of a TIFF.
//
// An edit leaves all other bytes at their offsets, because maker notes contain offsets. The data
// comes from untrusted files, so every offset is checked.
package exif
