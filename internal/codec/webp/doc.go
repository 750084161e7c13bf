// Package webp reads frames of WebPs. golang.org/x/image decodes the bit streams; this package finds
// them in the file, converts their colours as libwebp does, and draws animations.
//
//	Parse (chunks) ──► Image.Rows ──► vp8 or vp8l ──► colours, alpha ──► rows
package webp
