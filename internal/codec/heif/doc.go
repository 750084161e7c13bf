// Package heif reads what HEIC and AVIF files say about their image: its size, how it is turned, its
// colours and its metadata. The program halorun-codec decodes the pixels; see package codec.
//
// Both are files of boxes (ISO 14496-12) with items (ISO 23008-12). The main item is the image.
// Others are its alpha, its tiles and its metadata.
package heif
