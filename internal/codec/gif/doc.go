// Package gif reads frames of GIFs, and writes images as GIFs of one frame.
//
//	Parse (blocks) ──► Image.Frame (image/gif decodes, this package draws) ──► rows
//	Output ──► Writer ── all pixels ──► palette ──► LZW
package gif
