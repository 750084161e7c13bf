package main

import (
	. "github.com/mmcloughlin/avo/build"
	. "github.com/mmcloughlin/avo/operand"
	. "github.com/mmcloughlin/avo/reg"
)

// indexed returns the memory that lies offset bytes after base.
func indexed(base, offset Register) Mem { return element(base, offset, 1) }

// element returns the memory of base[index], in an array whose elements have size bytes.
func element(base, index Register, size uint8) Mem { return Mem{Base: base, Index: index, Scale: size} }

// valueOf returns a new register with the 64 bits of a register, of memory or of a constant.
func valueOf(from Op) GPVirtual {
	r := GP64()
	MOVQ(from, r)
	return r
}

// cleared returns a new register with the value 0.
func cleared() GPVirtual {
	r := GP64()
	XORQ(r, r)
	return r
}

// address returns a new register with the address of m.
func address(m Mem) GPVirtual {
	r := GP64()
	LEAQ(m, r)
	return r
}

// byteAt returns a new register with the byte at m.
func byteAt(m Mem) GPVirtual {
	r := GP64()
	MOVBQZX(m, r)
	return r
}

// result returns a new register with the result of an instruction for a and b, such as a − b.
func (w width) result(instruction func(...Op), a, b Op) VecVirtual {
	v := w.vec()
	instruction(b, a, v)
	return v
}

// unary returns a new register with the result of an instruction that has one source.
func (w width) unary(instruction func(...Op), a Op) VecVirtual {
	v := w.vec()
	instruction(a, v)
	return v
}

// inBothHalves returns a new register that has 16 bytes twice.
func inBothHalves(m Mem) VecVirtual {
	v := avx2.vec()
	VBROADCASTI128(m, v)
	return v
}

// fromHalves returns a new register with 16 bytes from each place.
func fromHalves(lower, upper Mem) VecVirtual {
	v := inBothHalves(lower)
	VINSERTI128(Imm(1), upper, v, v)
	return v
}

// zeros returns n new registers of zeros.
func (w width) zeros(n int) (vs []VecVirtual) {
	for range n {
		vs = append(vs, w.zero())
	}
	return vs
}

// upperLane returns a new register with the upper 16 of 32 bytes.
func upperLane(v Op) VecVirtual {
	half := XMM()
	VEXTRACTI128(Imm(1), v, half)
	return half
}

// loadHalves loads the two 16-byte lanes of v from different places.
func loadHalves(lower, upper Mem, v VecVirtual) {
	VMOVDQU(lower, v.AsX())
	VINSERTI128(Imm(1), upper, v, v)
}

// rowStarts returns new registers with the address of byte x in the first n slices at rows.
func rowStarts(rows, x Register, n int) (starts []Register) {
	for i := range n {
		p := valueOf(Mem{Base: rows, Disp: sliceSize * i})
		ADDQ(x, p)
		starts = append(starts, p)
	}
	return starts
}

// storeAlternately stores even[0], odd[0], even[1] and so on at dst.
func (w width) storeAlternately(even, odd []VecVirtual, dst Register) {
	for i := range even {
		w.move(even[i], Mem{Base: dst, Disp: 2 * i * int(w)})
		w.move(odd[i], Mem{Base: dst, Disp: (2*i + 1) * int(w)})
	}
}
