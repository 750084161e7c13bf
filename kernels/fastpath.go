package kernels

import "halorun/kernels/internal/vec"

// Path names the instruction set that the fast paths use: avx512, avx2, neon or go.
func Path() string { return vec.Path.String() }

// PathError returns an error if the environment asks for an instruction set that does not exist or
// that this processor lacks.
func PathError() error { return vec.PathError }

// fastPath is the Applier for a fast path of the internal packages.
type fastPath struct{ inner vec.Applier }

// Apply implements Applier.
func (f fastPath) Apply(dst, src [][]byte, out Rows) { f.inner.Apply(dst, src, vec.Span(out)) }

// bypassCache implements cacheBypasser.
func (f fastPath) bypassCache() {
	if b, ok := f.inner.(interface{ BypassCache() }); ok {
		b.BypassCache()
	}
}

// forget drops the results that the fast path has computed ahead.
func (f fastPath) forget() {
	if ahead, ok := f.inner.(interface{ Forget() }); ok {
		ahead.Forget()
	}
}
