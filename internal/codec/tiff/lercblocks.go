package tiff

import "errors"

// lercTypes lists the smaller types that an offset may have, by the type of the samples. The upper
// two bits of the byte before it are the index.
var lercTypes = [...][]int{
	lercChar: {lercChar}, lercByte: {lercByte}, lercShort: {lercShort, lercByte, lercChar}, lercUShort: {lercUShort, lercByte},
	lercInt: {lercInt, lercUShort, lercShort, lercByte}, lercUInt: {lercUInt, lercUShort, lercByte},
	lercFloat: {lercFloat, lercShort, lercByte}, lercDouble: {lercDouble, lercFloat, lercInt, lercShort},
}

// readBlocks reads small squares, each with a range of its own.
func (l *lerc) readBlocks() error {
	for y := 0; y < l.height; y += l.side {
		for x := 0; x < l.width; x += l.side {
			for s := range l.depth {
				if err := l.readBlock(x, y, min(x+l.side, l.width), min(y+l.side, l.height), s); err != nil {
					return err
				}
			}
		}
	}
	return nil
}

func (l *lerc) readBlock(x0, y0, x1, y1, s int) error {
	head, err := l.take(1)
	if err != nil {
		return err
	}
	relative := l.version >= 5 && head[0]&4 != 0 // to the sample before it
	if relative && s == 0 {
		return errLERC
	}
	put := func(i int, v float64) {
		at := i*l.depth + s
		if relative {
			v += l.values[at-1]
		}
		l.values[at] = min(v, l.tops[s])
	}
	switch head[0] & 3 {
	case 0:
		if relative {
			return errLERC
		}
		return l.readRaw(x0, y0, x1, y1, s, s+1)
	case 2:
		return l.each(x0, y0, x1, y1, func(i int) error { put(i, 0); return nil })
	}
	kind := l.kind
	if relative && kind < lercInt {
		kind = lercInt
	}
	types := lercTypes[kind]
	if int(head[0]>>6) >= len(types) {
		return errLERC
	}
	offset, err := l.number(types[head[0]>>6])
	if err != nil {
		return err
	}
	if head[0]&3 == 3 {
		return l.each(x0, y0, x1, y1, func(i int) error { put(i, offset); return nil })
	}
	steps, err := l.readWholes((x1 - x0) * (y1 - y0))
	if err != nil {
		return err
	}
	return l.each(x0, y0, x1, y1, func(i int) error {
		if len(steps) == 0 {
			return errLERC
		}
		put(i, offset+float64(float64(steps[0])*2*l.tolerance))
		steps = steps[1:]
		return nil
	})
}

// readWholes reads up to most integers of a fixed number of bits, or indices of a list of such.
func (l *lerc) readWholes(most int) ([]uint32, error) {
	head, err := l.take(1)
	if err != nil {
		return nil, err
	}
	bits, kind := int(head[0]&31), int(head[0]>>6)
	if kind > 2 {
		return nil, errLERC
	}
	count, err := l.number([]int{lercUInt, lercUShort, lercByte}[kind])
	if err != nil || count > float64(most) {
		return nil, errors.Join(err, errLERC)
	}
	if head[0]&32 == 0 {
		return l.unpack(int(count), bits)
	}
	size, err := l.take(1)
	if err != nil || size[0] == 0 {
		return nil, errLERC
	}
	list, err := l.unpack(int(size[0])-1, bits)
	if err != nil {
		return nil, err
	}
	list = append([]uint32{0}, list...)
	bits = 0
	for ; (len(list)-1)>>bits > 0; bits++ {
	}
	vs, err := l.unpack(int(count), bits)
	for i, v := range vs {
		if int(v) >= len(list) {
			return nil, errLERC
		}
		vs[i] = list[v]
	}
	return vs, err
}

// unpack reads integers, which begin with the lowest bit of each byte.
func (l *lerc) unpack(count, bits int) ([]uint32, error) {
	b, err := l.take((count*bits + 7) / 8)
	if err != nil {
		return nil, err
	}
	vs := make([]uint32, count)
	held, n := uint64(0), 0
	for i := range vs {
		for n < bits {
			held |= uint64(b[0]) << n
			b = b[1:]
			n += 8
		}
		vs[i] = uint32(held & (1<<bits - 1))
		held >>= bits
		n -= bits
	}
	return vs, nil
}
