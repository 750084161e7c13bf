package vec

import "unsafe"

// Aligned returns n bytes that start at a multiple of 64.
func Aligned(n int) []byte {
	const line = 64
	b := make([]byte, n+line)
	skip := -int(uintptr(unsafe.Pointer(unsafe.SliceData(b)))) & (line - 1)
	return b[skip:][:n:n]
}

// Stride returns the distance between rows in memory. Rows a multiple of 4096 bytes apart would
// compete for the same few sets of the first-level cache, so consecutive rows are shifted by five
// cache lines.
func Stride(rowBytes int) int {
	const page, shift = 4096, 5 * 64
	s := (rowBytes + 63) &^ 63
	return s + (shift-s%page+page)%page%1024
}

// RoundedUp rounds n up to a multiple of unit.
func RoundedUp(n, unit int) int { return (n + unit - 1) / unit * unit }

// Distance returns how many bytes after the row a the row b starts.
func Distance(a, b []byte) int {
	return int(uintptr(unsafe.Pointer(&b[0])) - uintptr(unsafe.Pointer(&a[0])))
}

// At returns a pointer to row[lo], after checking that the row has n bytes from there.
func At(row []byte, lo, n int) *byte { return unsafe.SliceData(row[lo : lo+n]) }

// Add returns p + n.
func Add(p *byte, n int) *byte { return (*byte)(unsafe.Add(unsafe.Pointer(p), n)) }

// BytesAt returns the address of a value, for routines.
func BytesAt[T any](v *T) *byte { return (*byte)(unsafe.Pointer(v)) }

// FirstByte returns the address of the first element, for the assembly.
func FirstByte[T any](s []T) *byte { return (*byte)(unsafe.Pointer(unsafe.SliceData(s))) }
