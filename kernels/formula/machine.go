package formula

import (
	"math"
	"slices"

	"halorun/internal/rowbuf"
	"halorun/kernels/dtype"
	"halorun/kernels/orient"
)

// Machine computes rows. It runs each instruction on a strip of pixels, so that all values stay in the cache. Only
// one goroutine may use it at a time.
//
// The field strips has the machine's registers. Each holds one float32 for each current pixel: a
// constant, a band of the input, or an intermediate result.
type Machine struct {
	*Formula
	program *Program
	code    []instruction
	strips  [][]float32

	// If there is only one band, these strips may be the memory of the input and of the result.
	// Otherwise they are -1.
	input, result int
	memory        [][]float32 // the machine's own memory of all strips

	// The current pixels.
	src    []byte
	dst    []float32
	pixels int
}

// instruction runs on the strips with these indexes.
type instruction struct {
	run          func(dst, x, y, z []float32)
	dst, x, y, z int
}

// NewMachine returns a Machine for an image without alpha and partners, with that many samples in a
// pixel.
func (f *Formula) NewMachine(kind dtype.Type, samples int, nodata dtype.Nodata) *Machine {
	return f.For(Input{Type: kind, Nodata: nodata, Bands: samples}).NewMachine()
}

// NewMachine returns a Machine whose results are those of Pixel.
func (p *Program) NewMachine() *Machine {
	const allValues, mostPixels = 128 << 10, 1024
	p = p.bySample()
	c := compiler{Machine: &Machine{Formula: p.Formula, program: p, input: -1, result: -1}, numbers: map[uint32]int{}, loaded: map[[2]int]int{}}
	for output, steps := range p.outputs {
		c.expression(output, steps)
	}
	pixels := min(mostPixels, allValues/c.count/block*block+block)
	// One instruction reads the image and another writes it. In short turns, their prefetches overlap.
	if c.input >= 0 {
		pixels = min(pixels, mostPixels/2)
	}
	c.strips = slices.Collect(slices.Chunk(make([]float32, c.count*pixels), pixels))
	for bits, strip := range c.numbers {
		for i := range pixels {
			c.strips[strip][i] = math.Float32frombits(bits)
		}
	}
	c.memory = slices.Clone(c.strips)
	return c.Machine
}

// bySample returns the program for one band if p computes each band from itself, in the same way.
// Samples then need not be sorted into bands, and back.
func (p *Program) bySample() *Program {
	image := p.inputs[0].Input
	if len(p.inputs) > 1 || image.Alpha || len(p.outputs) != image.Bands {
		return p
	}
	for band, steps := range p.outputs {
		isSame := func(first, s step) bool {
			isOwnBand := (first.band == noBand && s.band == noBand) || (first.band == 0 && s.band == band)
			return isOwnBand && first.function == s.function && math.Float32bits(first.number) == math.Float32bits(s.number)
		}
		if !slices.EqualFunc(p.outputs[0], steps, isSame) {
			return p
		}
	}
	one := *p.Formula
	one.outputs, image.Bands = p.outputs[:1], 1
	return one.For(image)
}

// Row computes the pixels of src into dst.
func (m *Machine) Row(dst []float32, src []byte) {
	channels, most := m.program.Channels(), len(m.memory[0])
	for x, width := 0, len(dst)/channels; x < width; x += m.pixels {
		m.src, m.dst, m.pixels = src[x*m.program.stride:], dst[x*channels:], min(most, width-x)
		if m.pixels > block && m.result >= 0 {
			m.pixels -= m.pixels % block
		}
		n := (m.pixels + block - 1) / block * block
		if m.input >= 0 {
			m.alias(m.input, dtype.View[float32](m.src))
		}
		if m.result >= 0 {
			m.alias(m.result, m.dst)
		}
		for _, i := range m.code {
			i.run(m.strips[i.dst][:n], m.strips[i.x], m.strips[i.y], m.strips[i.z])
		}
		if m.program.inputs[0].Alpha {
			m.storeAlpha()
		}
	}
	m.src, m.dst = nil, nil
}

// alias lets a strip be the memory of the current pixels, if they are whole blocks. Copying between
// the two then costs nothing.
func (m *Machine) alias(strip int, pixels []float32) {
	m.strips[strip] = m.memory[strip]
	if m.pixels%block == 0 {
		m.strips[strip] = pixels
	}
}

// store writes a band of the current pixels.
func (m *Machine) store(output int, values []float32) {
	channels := m.program.Channels()
	orient.CopyParts(rowbuf.Bytes(m.dst[output:]), 4*channels, rowbuf.Bytes(values), 4, 4, m.pixels)
}

// storeAlpha completes the current pixels.
func (m *Machine) storeAlpha() {
	image, last := &m.program.inputs[0], len(m.outputs)
	for i := range m.pixels {
		pixel := m.dst[i*(last+1):][:last+1]
		anyNumber := image.hides && slices.ContainsFunc(pixel[:last], func(v float32) bool { return v == v })
		pixel[last] = image.opacity(image.Type.At(m.src[i*m.program.stride:], image.Bands), anyNumber)
	}
}

// compiler translates the postfix steps of a formula into the instructions of a Machine.
//
// Missing samples are loaded as NaN, but functions such as comparisons do not pass NaN on. So each
// operand lists its masks: the strips whose NaNs make it missing. The compiler applies the masks
// only to the arguments of guards and to the final result.
type compiler struct {
	*Machine
	count   int            // of strips
	numbers map[uint32]int // the strips of constants, by their bits
	loaded  map[[2]int]int // those of samples, by input and band
	own     []int          // the strip for results at each depth of the stack
	stack   []operand
}

// operand is a value on the stack.
type operand struct {
	step        // the step that pushed the value
	strip int   // the index of the strip with its numbers
	masks []int // it is missing where one of these strips is NaN
}

func (c *compiler) newStrip() int {
	c.count++
	return c.count - 1
}

// add appends an instruction, and returns dst.
func (c *compiler) add(run func(dst, x, y, z []float32), dst int, arguments ...int) int {
	var a [3]int
	copy(a[:], arguments)
	c.code = append(c.code, instruction{run, dst, a[0], a[1], a[2]})
	return dst
}

func (c *compiler) expression(output int, steps []step) {
	c.stack = nil
	for _, s := range steps {
		if len(c.own) == len(c.stack) {
			c.own = append(c.own, c.newStrip())
		}
		v := operand{step: s}
		switch {
		case s.function != nil:
			v.strip, v.masks = c.call(s)
		case s.band < 0:
			v.strip = c.number(s.number)
		default:
			v.strip = c.band(s.input, s.band)
			if c.program.inputs[s.input].masks {
				v.masks = []int{v.strip}
			}
		}
		c.stack = append(c.stack, v)
	}
	m, result := c.Machine, c.orNaN(0)
	mayBeOtherNaN := c.stack[0].masks == nil && math.IsInf(c.program.bound(steps), 1)
	if result != c.own[0] || mayBeOtherNaN { // all NaNs must have the same bits
		result = c.add(orMissing.many, c.own[0], result, result)
	}
	if c.program.Channels() == 1 {
		result = c.newStrip()
		m.result, c.code[len(c.code)-1].dst = result, result
	}
	c.add(func(values, _, _, _ []float32) { m.store(output, values) }, result)
}

// call takes the arguments of a function from the stack, and returns its result.
func (c *compiler) call(s step) (strip int, masks []int) {
	top, run := len(c.stack)-s.function.arguments, s.function.many
	var strips []int
	for i, argument := range c.stack[top:] {
		if s.function.guard {
			argument.strip = c.orNaN(top + i)
		}
		strips, masks = append(strips, argument.strip), append(masks, argument.masks...)
	}
	if x := c.stack[top]; s.name == "bit" && x.exact && x.band >= 0 {
		m, in := c.Machine, &c.program.inputs[x.input]
		run = func(dst, _, n, _ []float32) { in.loadBits(dst[:m.pixels], m.src, x.band, m.program.stride, n) }
	}
	c.stack = c.stack[:top]
	if s.function.guard { // the result is a mask until the end of the expression
		strip = c.add(run, c.newStrip(), strips...)
		return strip, []int{strip}
	}
	slices.Sort(masks)
	return c.add(run, c.own[top], strips...), slices.Compact(masks)
}

// orNaN returns a strip that has the numbers at a place of the stack, and NaN where they are missing.
func (c *compiler) orNaN(place int) int {
	v := c.stack[place]
	strip := v.strip
	for _, mask := range v.masks {
		if mask != v.strip {
			strip = c.add(orMissing.many, c.own[place], strip, mask)
		}
	}
	return strip
}

// number returns the strip of a constant.
func (c *compiler) number(v float32) int {
	bits := math.Float32bits(v)
	if _, ok := c.numbers[bits]; !ok {
		c.numbers[bits] = c.newStrip()
	}
	return c.numbers[bits]
}

// band returns the strip of a band or of alpha, in which missing samples are NaN.
func (c *compiler) band(input, band int) int {
	if strip, ok := c.loaded[[2]int{input, band}]; ok {
		return strip
	}
	m, in := c.Machine, c.program.inputs[input]
	if band == in.Bands {
		in.missing, in.marker.Value, in.hides = math.NaN(), nan, false
	}
	strip := c.newStrip()
	load := func(dst, _, _, _ []float32) { in.load(dst[:m.pixels], m.src, band, m.program.stride) }
	if in.Type == dtype.Float32 && m.program.stride == 4 && math.IsNaN(in.missing) {
		m.input = strip
		load = func(dst, _, _, _ []float32) { copy(dst[:m.pixels], dtype.View[float32](m.src)) }
	}
	c.add(load, strip)
	if in.hides {
		c.add(functions["where"].many, strip, c.band(input, in.Bands), strip, c.number(nan))
	}
	c.loaded[[2]int{input, band}] = strip
	return strip
}
