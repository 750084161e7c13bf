// Package xmp reads and edits the properties in an XMP packet that depend on the image: its size,
// orientation and colour space. All other bytes stay as they are.
package xmp
