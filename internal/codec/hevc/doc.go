// Package hevc decodes the still pictures of H.265 that phones and x265 write: one intra slice of 8 to
// 10 bits, in any chroma format. It refuses all other streams and all damaged ones, which
// halorun-codec then gives to libde265. The samples of both decoders are equal.
//
// Numbers in comments are sections and tables of ITU-T H.265.
//
// The code has short names for the standard's terms. A tree is a coding tree unit, a square of 16
// to 64 luma samples a side. A wavefront is a row of trees with a stream of its own; it can be
// decoded two trees behind the row above. qp is the quantisation parameter, and a level is a
// quantised coefficient. Offsets are sample adaptive offsets (SAO), plain bits are bypass bins, and
// the flat mode is DC prediction. c numbers a plane, where 0 is luma, and the size of a block is
// the base-2 logarithm of its side.
package hevc
