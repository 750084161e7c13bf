package kernels

import "testing"

// BenchmarkShapes applies operations that need rows in another order to an image of 12 megapixels.
func BenchmarkShapes(b *testing.B) {
	for _, op := range []string{"rotate:angle=90", "rotate:angle=7.5", "rotate:angle=45", "transpose", "flip:axis=y", "affine:matrix=0.1 0 0;0 0.1 0", "border:all=9,type=wrap", "pyrdown", "pyrup"} {
		b.Run(op, func(b *testing.B) {
			s := Shape{4000, 3000, 3}
			chain, err := Parse([]string{op})
			if err != nil {
				b.Fatal(err)
			}
			r, err := chain.NewRunner(s, 1)
			if err != nil {
				b.Fatal(err)
			}
			out, in := makeRows(r.Out()), makeRows(s)
			b.SetBytes(int64(s.Height * s.RowBytes()))
			for b.Loop() {
				if err := r.Run(out, in); err != nil {
					b.Fatal(err)
				}
			}
		})
	}
}
