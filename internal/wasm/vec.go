package wasm

import "encoding/binary"

// Vec is the code of an expression of 128 bits. It is computed each time that it is used.
type Vec string

func simd(opcode int) string { return "\xfd" + unsigned(opcode) }

// Words returns a constant whose lanes of 16 bits repeat the given ones.
func Words(lanes ...int) Vec {
	b := []byte(simd(0x0c))
	for i := range 8 {
		b = binary.LittleEndian.AppendUint16(b, uint16(lanes[i%len(lanes)]))
	}
	return Vec(b)
}

// Ints returns a constant with n in each lane of 32 bits.
func Ints(n int) Vec { return Words(n, n>>16) }

// Zero is the index of a byte that Pick sets to 0.
const Zero = 0x80

// indices returns the bytes that make up lanes of the given size.
func indices(size int, lane func(i int) int) string {
	b := make([]byte, 16)
	for i := range b {
		b[i] = byte(lane(i/size)*size + i%size)
	}
	return string(b)
}

// Pick returns the vector whose lane i is lane(i) of a. Lanes have size bytes.
func (a Vec) Pick(size int, lane func(i int) int) Vec {
	return a + Vec(simd(0x0c)+indices(size, lane)+simd(0x0e))
}

// Shuffle is like Pick, from the lanes of a followed by those of b.
func (a Vec) Shuffle(b Vec, size int, lane func(i int) int) Vec {
	return a + b + Vec(simd(0x0d)+indices(size, lane))
}

// Lane32 returns a lane of 32 bits.
func (a Vec) Lane32(lane byte) Int { return Int(string(a) + simd(0x1b) + string([]byte{lane})) }

// Lane16U returns a lane of 16 bits.
func (a Vec) Lane16U(lane byte) Int { return Int(string(a) + simd(0x19) + string([]byte{lane})) }

// LoadLane32 returns v with one lane of 32 bits from memory.
func (a Int) LoadLane32(offset int, v Vec, lane byte) Vec {
	return Vec(a) + v + Vec(simd(0x56)+place(offset)+string([]byte{lane}))
}

// These methods are the instructions with similar names. The number is the size of the operands'
// lanes in bits. Bytes are unsigned and larger lanes are signed, unless the name has a U.

func (a Int) LoadVec(offset int) Vec        { return Vec(string(a) + simd(0x00) + place(offset)) }
func (a Int) LoadWidened16U(offset int) Vec { return Vec(string(a) + simd(0x04) + place(offset)) }
func (a Int) LoadFirst32(offset int) Vec    { return Vec(string(a) + simd(0x5c) + place(offset)) }
func (a Int) LoadFirst64(offset int) Vec    { return Vec(string(a) + simd(0x5d) + place(offset)) }
func (a Int) Splat32() Vec                  { return Vec(string(a) + simd(0x11)) }
func (a Int) Splat8() Vec                   { return Vec(string(a) + simd(0x0f)) }

func (a Vec) And(b Vec) Vec         { return a + b + Vec(simd(0x4e)) }
func (a Vec) Or(b Vec) Vec          { return a + b + Vec(simd(0x50)) }
func (a Vec) Xor(b Vec) Vec         { return a + b + Vec(simd(0x51)) }
func (a Vec) Equal8(b Vec) Vec      { return a + b + Vec(simd(0x23)) }
func (a Vec) Sub8(b Vec) Vec        { return a + b + Vec(simd(0x71)) }
func (a Vec) SubSat8(b Vec) Vec     { return a + b + Vec(simd(0x73)) }
func (a Vec) Average8(b Vec) Vec    { return a + b + Vec(simd(0x7b)) }
func (a Vec) Max8(b Vec) Vec        { return a + b + Vec(simd(0x79)) }
func (a Vec) Less16(b Vec) Vec      { return a + b + Vec(simd(0x2f)) }
func (a Vec) Add16(b Vec) Vec       { return a + b + Vec(simd(0x8e)) }
func (a Vec) Sub16(b Vec) Vec       { return a + b + Vec(simd(0x91)) }
func (a Vec) Mul16(b Vec) Vec       { return a + b + Vec(simd(0x95)) }
func (a Vec) Min16(b Vec) Vec       { return a + b + Vec(simd(0x96)) }
func (a Vec) Dot16(b Vec) Vec       { return a + b + Vec(simd(0xba)) }
func (a Vec) Narrow16(b Vec) Vec    { return a + b + Vec(simd(0x65)) }
func (a Vec) NarrowToU16(b Vec) Vec { return a + b + Vec(simd(0x66)) }
func (a Vec) Equal32(b Vec) Vec     { return a + b + Vec(simd(0x37)) }
func (a Vec) Add32(b Vec) Vec       { return a + b + Vec(simd(0xae)) }
func (a Vec) Sub32(b Vec) Vec       { return a + b + Vec(simd(0xb1)) }
func (a Vec) Mul32(b Vec) Vec       { return a + b + Vec(simd(0xb5)) }
func (a Vec) Less32(b Vec) Vec      { return a + b + Vec(simd(0x39)) }
func (a Vec) Narrow32(b Vec) Vec    { return a + b + Vec(simd(0x85)) }

func (a Vec) Low8() Vec    { return a + Vec(simd(0x89)) }
func (a Vec) High8() Vec   { return a + Vec(simd(0x8a)) }
func (a Vec) Abs16() Vec   { return a + Vec(simd(0x80)) }
func (a Vec) Low16U() Vec  { return a + Vec(simd(0xa9)) }
func (a Vec) High16U() Vec { return a + Vec(simd(0xaa)) }

func (a Vec) Shr16(n int) Vec { return a + Vec(Const(n)) + Vec(simd(0x8c)) }
func (a Vec) Shr32(n int) Vec { return a + Vec(Const(n)) + Vec(simd(0xac)) }

func (a Vec) Any() Int    { return Int(string(a) + simd(0x53)) }
func (a Vec) Signs8() Int { return Int(string(a) + simd(0x64)) }
