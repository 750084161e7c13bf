// Package hevc decodes the still pictures of H.265 that phones and x265 write: one intra slice of 8 to
// 10 bits, in any chroma format. It refuses all other streams and all damaged ones, which
// halorun-codec then gives to libde265. The samples of both decoders are equal.
//
// Numbers in comments are sections and tables of ITU-T H.265.
package hevc
