package jpeg2000

import (
	"image"
	"slices"
)

// headerBoxes holds the contents of the boxes that say what the components mean.
type headerBoxes struct {
	size                          image.Point // 0 without a header
	spaces                        [][]byte
	palette, mapping, definitions []byte
}

// channel says where a sample of a pixel comes from.
type channel struct {
	depth
	component int
	table     []uint16 // for each value of the component from its least on, or nil
}

// describe makes the channels, and sets the fields that describe them.
func (m *Image) describe(boxes headerBoxes) error {
	if boxes.size != (image.Point{}) && boxes.size != m.bounds.Size() && boxes.size != shrunk(m.bounds, m.unit).Size() {
		return damaged("its header has %d×%d pixels, but its codestream %d×%d",
			boxes.size.X, boxes.size.Y, m.bounds.Dx(), m.bounds.Dy())
	}
	if err := m.parseSpace(boxes.spaces); err != nil {
		return err
	}
	if boxes.palette != nil && boxes.mapping != nil {
		if err := m.parsePalette(over(boxes.palette), over(boxes.mapping)); err != nil {
			return err
		}
	} else {
		for i, c := range m.components {
			m.channels = append(m.channels, channel{depth: c.depth, component: i})
		}
	}
	m.Channels = len(m.channels)
	if m.Channels < m.Space.colours() {
		m.Space, m.toRGB, m.ICC = Unknown, nil, nil
	}
	m.parseDefinitions(over(boxes.definitions))
	m.Signed = slices.ContainsFunc(m.channels, func(c channel) bool { return c.signed })
	for _, c := range m.channels {
		if m.Signed && !c.signed {
			c.bits++
		}
		m.Bits = max(m.Bits, c.bits)
	}
	if m.Bits > mostBits {
		return unsupported("signed samples beside unsigned ones of %d bits", mostBits)
	}
	if m.Signed && m.toRGB != nil {
		return unsupported("signed YCbCr")
	}
	if m.Alpha > 0 && !m.Signed {
		m.channels[m.Alpha].stretch(m.Bits)
	}
	m.findUses()
	return nil
}

func (m *Image) findUses() {
	m.uses = make([][]int, len(m.components))
	for i, c := range m.channels {
		m.uses[c.component] = append(m.uses[c.component], i)
	}
}

// KeepOrder makes Read deliver the channels in their stored order, as GDAL does, unless it converts them. It must be called
// before Read.
func (m *Image) KeepOrder() {
	if m.toRGB != nil || m.Paletted {
		return
	}
	for i, c := range slices.Clone(m.channels) {
		m.channels[m.Order[i]] = c
	}
	if m.Alpha > 0 {
		m.Alpha, m.Premultiplied = m.Order[m.Alpha], m.Premultiplied && m.Order[m.Alpha] > 0
	}
	slices.Sort(m.Order)
	m.findUses()
}

func (s Space) colours() int { return [...]int{Unknown: 0, Grey: 1, RGB: 3, CMYK: 4}[s] }

// parseSpace takes the first colour space that we know.
func (m *Image) parseSpace(boxes [][]byte) (err error) {
	for _, box := range boxes {
		c := over(box)
		method := c.number(3) >> 16
		if (method == 2 || method == 3) && c.len() >= 128 {
			m.ICC = c.ahead
			m.Space = map[string]Space{"GRAY": Grey, "RGB ": RGB, "CMYK": CMYK}[string(m.ICC[16:20])]
			return nil
		}
		if method != 1 {
			continue
		}
		space := c.number(4)
		switch space {
		case 12:
			m.Space = CMYK
		case 16, 20, 21:
			m.Space = RGB
		case 17:
			m.Space = Grey
		case 18:
			m.Space, m.toRGB = RGB, fromSYCC
		case 1, 3, 4, 9, 11, 13, 14, 19, 22, 23, 24: // such as CIELab, which would pass for RGB
			err = unsupported("colour space %d of Part 2 (JPX)", space)
			continue
		default:
			continue
		}
		return nil
	}
	return err
}

func (m *Image) parsePalette(c, mapping *cursor) error {
	errPalette := damaged("its palette is invalid")
	entries := c.number(2)
	columns := make([]channel, c.number(1))
	for i := range columns {
		columns[i].depth = depthOf(c.number(1))
		if columns[i].bits > mostBits {
			return unsupported("%d bits per sample, more than %d", columns[i].bits, mostBits)
		}
	}
	if entries == 0 || int64(entries*len(columns)) > c.len() || mapping.len() == 0 || mapping.len() > 4*mostComponents {
		return errPalette
	}
	for range entries {
		for i := range columns {
			column := &columns[i]
			v := c.number((column.bits+7)/8) & (1<<column.bits - 1)
			if column.signed {
				v -= v >> (column.bits - 1) << column.bits
			}
			column.table = append(column.table, uint16(v))
		}
	}
	used := map[int]bool{}
	for mapping.len() > 0 {
		index, mapped, column := mapping.number(2), mapping.number(1) == 1, mapping.number(1)
		if c.err != nil || mapping.err != nil || index >= len(m.components) || mapped && column >= len(columns) {
			return errPalette
		}
		next := channel{depth: m.components[index].depth}
		if mapped {
			next, used[column] = columns[column], true
		}
		next.component = index
		m.channels, m.Paletted = append(m.channels, next), m.Paletted || mapped
	}
	// Some encoders map only the first column. OpenJPEG repairs that too.
	if len(m.components) == 1 && len(m.channels) == len(columns) && len(used) < len(columns) {
		m.channels, m.Paletted = columns, true
	}
	return nil
}

// parseDefinitions puts the colours first, in their order, and finds alpha.
func (m *Image) parseDefinitions(c *cursor) {
	order, alpha := slices.Repeat([]int{-1}, m.Space.colours()), -1
	for range c.number(2) {
		index, kind, colour := c.number(2), c.number(2), c.number(2)
		switch {
		case c.err != nil || index >= m.Channels || index == alpha || slices.Contains(order, index):
		case kind == 0 && colour >= 1 && colour <= len(order):
			order[colour-1] = index
		case (kind == 1 || kind == 2) && alpha < 0:
			alpha, m.Premultiplied = index, kind == 2
		}
	}
	if slices.Contains(order, -1) {
		order = nil
	}
	colours, stored := len(order), slices.Clone(m.channels)
	for i := range stored {
		if !slices.Contains(order[:colours], i) {
			order = append(order, i)
		}
	}
	for i, index := range order {
		m.channels[i] = stored[index]
		if index == alpha && i >= m.Space.colours() {
			m.Alpha = i
		}
	}
	m.Order, m.Premultiplied = order, m.Premultiplied && m.Alpha > 0
}

// stretch scales an unsigned channel to more bits.
func (c *channel) stretch(bits int) {
	if c.bits == bits {
		return
	}
	table := slices.Clone(c.table)
	if table == nil {
		for v := range 1 << c.bits {
			table = append(table, uint16(v))
		}
	}
	from, to := 1<<c.bits-1, 1<<bits-1
	for i, v := range table {
		table[i] = uint16((int(v)*to + from/2) / from)
	}
	c.table, c.bits = table, bits
}
