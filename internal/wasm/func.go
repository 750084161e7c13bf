package wasm

// Func is a function under construction. Its methods append statements. All its parameters are Ints.
type Func struct {
	params int
	locals []byte // their types
	body   []byte
}

// New returns a function and its n parameters.
func New(n int) (*Func, []Int) {
	params := make([]Int, n)
	for i := range params {
		params[i] = Int(localGet + unsigned(i))
	}
	return &Func{params: n}, params
}

const localGet, localSet, end = "\x20", "\x21", "\x0b"

func (f *Func) emit(code string) { f.body = append(f.body, code...) }

func (f *Func) local(kind byte, value string) string {
	index := unsigned(f.params + len(f.locals))
	f.locals = append(f.locals, kind)
	f.emit(value + localSet + index)
	return localGet + index
}

// Int computes a value once, and returns a variable that holds it.
func (f *Func) Int(value Int) Int { return Int(f.local(0x7f, string(value))) }

// Vec computes a vector once, and returns a variable that holds it.
func (f *Func) Vec(value Vec) Vec { return Vec(f.local(0x7b, string(value))) }

// Set changes a parameter, or a variable that Int has returned.
func (f *Func) Set(variable, value Int) { f.emit(string(value) + localSet + string(variable[1:])) }

// SetVec changes a variable that Vec has returned.
func (f *Func) SetVec(variable, value Vec) { f.Set(Int(variable), Int(value)) }

// SetLong sets a variable of 64 bits to a value, which it extends with its sign.
func (f *Func) SetLong(variable, value Int) { f.Set(variable, value+"\xac") }

// Drop computes a value and ignores it.
func (f *Func) Drop(value Int) { f.emit(string(value) + "\x1a") }

// If runs then if the condition is not 0.
func (f *Func) If(condition Int, then func()) {
	f.emit(string(condition) + "\x04\x40")
	then()
	f.emit(end)
}

// While runs body as long as the condition is not 0.
func (f *Func) While(condition Int, body func()) {
	f.If(condition, func() { f.Loop(func() Int { body(); return condition }) })
}

// Loop runs body once, and again while the condition that it returns is not 0.
func (f *Func) Loop(body func() Int) {
	f.emit("\x03\x40")
	f.emit(string(body()) + "\x0d\x00" + end)
}

// Return leaves the function with a result.
func (f *Func) Return(result Int) { f.emit(string(result) + "\x0f") }

// Call calls a function that has no result.
func (f *Func) Call(index int, args ...Int) { f.emit(string(Call(index, args...))) }

// Reach checks once that n bytes from an address are in the memory. wazero then omits the checks of
// later accesses within them, if the address is a variable.
func (f *Func) Reach(address Int, n int) { f.Drop(address.Load8(n - 1)) }

// place encodes an offset, without a hint of alignment.
func place(offset int) string { return "\x00" + unsigned(offset) }

// Store writes 4 bytes.
func (f *Func) Store(address Int, offset int, value Int) {
	f.emit(string(address+value) + "\x36" + place(offset))
}

// StoreVec writes 16 bytes.
func (f *Func) StoreVec(address Int, offset int, value Vec) {
	f.emit(string(address) + string(value) + simd(0x0b) + place(offset))
}

// StoreLane32 writes one lane of 4 bytes.
func (f *Func) StoreLane32(address Int, offset int, value Vec, lane byte) {
	f.emit(string(address) + string(value) + simd(0x5a) + place(offset) + string([]byte{lane}))
}

func (f *Func) bytes() []byte {
	b := []byte(unsigned(len(f.locals)))
	for _, kind := range f.locals {
		b = append(b, 1, kind)
	}
	return append(append(b, f.body...), end...)
}
