package swar

import (
	"encoding/binary"
	"unsafe"
)

// The layout of a word.
const (
	Size  = 8
	Lanes = 0x00ff00ff00ff00ff // the low byte of each lane
	Ones  = 0x0001000100010001 // 1 in each lane
)

// Load reads the word i bytes after p. It checks no bounds: vec.At does that once, before a loop.
func Load(p *byte, i int) uint64 {
	return binary.LittleEndian.Uint64((*[Size]byte)(unsafe.Add(unsafe.Pointer(p), i))[:])
}

// Store writes the word i bytes after p.
func Store(p *byte, i int, w uint64) {
	binary.LittleEndian.PutUint64((*[Size]byte)(unsafe.Add(unsafe.Pointer(p), i))[:], w)
}

// Interleave returns the low bytes of the lanes in their original order.
func Interleave(even, odd uint64) uint64 { return even&Lanes | odd&Lanes<<8 }
