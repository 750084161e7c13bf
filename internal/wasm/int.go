package wasm

// Int is the code of an expression of 32 bits. It is computed each time that it is used.
type Int string

// Const returns a constant.
func Const(n int) Int { return Int("\x41" + signed(n)) }

// Call returns the result of a function.
func Call(index int, args ...Int) (call Int) {
	for _, arg := range args {
		call += arg
	}
	return call + Int("\x10"+unsigned(index))
}

// Select returns a if the condition is not 0, and otherwise b. It computes both.
func Select[T Int | Vec](condition Int, a, b T) T { return a + b + T(condition) + "\x1b" }

// StackPointer is the end of the free part of the stack, in a module from clang.
const StackPointer Int = "\x23\x00"

// Plus adds a constant.
func (a Int) Plus(n int) Int { return a.Add(Const(n)) }

// Times multiplies by a constant.
func (a Int) Times(n int) Int { return a.Mul(Const(n)) }

// These methods are the instructions with similar names. Comparisons and Shr are signed; loads extend
// with zeros.

func (a Int) Less(b Int) Int     { return a + b + "\x48" }
func (a Int) Add(b Int) Int      { return a + b + "\x6a" }
func (a Int) Sub(b Int) Int      { return a + b + "\x6b" }
func (a Int) Mul(b Int) Int      { return a + b + "\x6c" }
func (a Int) And(b Int) Int      { return a + b + "\x71" }
func (a Int) Or(b Int) Int       { return a + b + "\x72" }
func (a Int) Xor(b Int) Int      { return a + b + "\x73" }
func (a Int) Shl(b Int) Int      { return a + b + "\x74" }
func (a Int) Shr(b Int) Int      { return a + b + "\x75" }
func (a Int) Ones() Int          { return a + "\x69" }
func (a Int) TrailingZeros() Int { return a + "\x68" }
func (a Int) LeadingZeros() Int  { return a + "\x67" }

func (a Int) Load(offset int) Int         { return a + "\x28" + Int(place(offset)) }
func (a Int) Load8(offset int) Int        { return a + "\x2d" + Int(place(offset)) }
func (a Int) Load16(offset int) Int       { return a + "\x2f" + Int(place(offset)) }
func (a Int) Load16Signed(offset int) Int { return a + "\x2e" + Int(place(offset)) }
