//go:build !arm64 || purego

package perpixel

// These stubs are never called: path is simd.NEON only on arm64.
func invertNEON(_, _ *byte, _ int)                {}
func keepNEON(_, _ *byte, _ int, _ *byte)         {}
func lookUpNEON(_, _ *byte, _ int, _ *[256]byte)  {}
func coloursNEON(_, _ *byte, _ int, _ *[768]byte) {}
