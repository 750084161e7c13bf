// Package vec has what all fast paths share: the chosen instruction set, shapes and spans, aligned
// memory, and the rounding of samples.
//
// The fast paths are in the packages beside it. They work on slices and integers, and do not import
// package kernels. Each has portable code, and assembly where that is worth the effort. All
// instruction sets give the same bytes.
//
// kernels/_asm generates the files NAME_amd64.s, their declarations in NAME_amd64.go, and
// assembly_other.go, which has stubs for other processors.
package vec
