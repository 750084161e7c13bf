package jpeg

// Keeps reports whether a Stream stores all coefficients before it delivers a row: the image is
// progressive, or its components are in separate scans.
func (m *Image) Keeps() bool {
	return m.frame.progressive || len(m.first.comps) < len(m.frame.comps)
}

// Memory returns about how many bytes a Stream takes. This includes the coefficients of the whole
// image if they must be stored; otherwise a Stream needs memory only for some rows.
func (m *Image) Memory() int64 {
	n := m.rowsBytes()
	if m.Keeps() {
		for i := range m.frame.comps {
			c := &m.frame.comps[i]
			n += c.rowBytes(m.frame) * int64(c.blocksY(m.frame))
		}
	}
	return n
}

// Least returns about how many bytes a Stream takes if it may use a scratch file.
func (m *Image) Least() int64 {
	return min(m.Memory(), m.rowsBytes()+leastRows*m.pagesBytes())
}

// rowsBytes returns how much memory a Stream takes, not counting stored coefficients.
func (m *Image) rowsBytes() int64 {
	n, widest := m.frame.memory()+4*sourceSize, int64(0)
	for i := range m.frame.comps {
		widest = max(widest, m.frame.comps[i].rowBytes(m.frame))
	}
	return n + widest // for smoothing
}

// pagesBytes returns how much memory the pages of a scratch file take for each row of blocks in a
// page.
func (m *Image) pagesBytes() (n int64) {
	for i := range m.frame.comps {
		n += 2 * m.frame.comps[i].rowBytes(m.frame)
	}
	return n
}

// rowBytes returns the size of the coefficients in a row of blocks.
func (c *component) rowBytes(f *frame) int64 { return 2 * int64(rowSize(c.blocksX(f))) }

// blocksX and blocksY return the number of blocks of a component, including those that only
// complete an MCU.
func (c *component) blocksX(f *frame) int { return f.mcusX * c.h }
func (c *component) blocksY(f *frame) int { return f.mcusY * c.v }

// memory returns how many bytes the planes of an image take.
func (f *frame) memory() (n int64) {
	for i := range f.comps {
		l := plane{component: &f.comps[i]}
		n += int64(2*l.side*l.v*l.size(f) + lineSize(f))
	}
	return n
}
