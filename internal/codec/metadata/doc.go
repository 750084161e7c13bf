// Package metadata holds the metadata of an image in a form that does not depend on the file
// format.
//
//	INPUT ──► codec ──► Limited, Upright ──► Placed, Carried ──► codec ──► OUTPUT
//
// The codec of the input fills a [Metadata], and the codec of the output writes it. In between,
// Limited drops parts that are too large, Upright adapts the rest to the turned pixels, Placed
// adapts it to operations that move pixels, and Carried drops what the output format cannot hold.
// Each step returns notices for the user about dropped parts. The bytes come from untrusted files,
// so every step checks them.
package metadata
