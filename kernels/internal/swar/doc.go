// Package swar processes eight samples of 8 bits in a uint64 (SIMD within a register), for the
// portable fast paths.
//
// The first sample is in the lowest bits. For sums, samples 0, 2, 4 and 6 go to the 16-bit lanes of
// one word ("even"), and samples 1, 3, 5 and 7 to those of another ("odd").
package swar
