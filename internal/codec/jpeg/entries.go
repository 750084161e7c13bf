package jpeg

import (
	"encoding/binary"
	"slices"
	"sort"
	"sync"
)

// entry is an entry point: the state of a decoder before an MCU, after any restart marker.
type entry struct {
	bit   int64 // in the file
	mcu   int32 // counted through all rows
	dc    [4]int16
	empty bool // see entropy.empty
}

// Entries is a table of entry points, in the order of the file.
type Entries []entry

// Append appends the form in which a table travels.
func (t Entries) Append(b []byte) []byte {
	b = binary.AppendVarint(b, int64(len(t)))
	var before entry
	for _, e := range t {
		b = binary.AppendVarint(b, e.bit-before.bit)
		b = binary.AppendVarint(b, int64(e.mcu-before.mcu))
		for i, dc := range e.dc {
			b = binary.AppendVarint(b, int64(dc-before.dc[i]))
		}
		before = e
	}
	return b
}

// ParseEntries returns the tables that another process of the job has appended to each other.
func ParseEntries(b []byte) (all []Entries) {
	next := func() int64 {
		v, n := binary.Varint(b)
		b = b[n:]
		return v
	}
	for len(b) > 0 {
		t := make(Entries, next())
		var e entry
		for k := range t {
			e.bit += next()
			e.mcu += int32(next())
			for i := range e.dc {
				e.dc[i] += int16(next())
			}
			t[k] = e
		}
		all = append(all, t)
	}
	return all
}

// before returns the index of the last entry point that does not follow an MCU.
func (t Entries) before(mcu int) int {
	return sort.Search(len(t), func(i int) bool { return int(t[i].mcu) > mcu }) - 1
}

// index has the proven entry points of an image.
type index struct {
	mu      sync.Mutex
	entries Entries // only grows
	ended   bool    // no more can be found
	damage  error   // that has ended the search
}

// Use gives the image a result of Join, which it does not change. Without one, reading gives the same
// samples, but each process skips the data above its rows.
func (m *Image) Use(t Entries) {
	m.index.mu.Lock()
	defer m.index.mu.Unlock()
	if len(t) > len(m.index.entries) && !m.index.ended {
		m.index.entries = slices.Clip(t)
	}
}

// ShareBefore returns about which share of the image the bytes before an offset give, as far as the table shows.
func (m *Image) ShareBefore(offset int64) float64 {
	t, _ := m.entriesUpTo(-1)
	next := sort.Search(len(t), func(i int) bool { return t[i].bit >= 8*offset })
	if next == len(t) {
		return 1
	}
	return float64(t[next].mcu) / float64(m.first.mcus())
}

// entriesUpTo returns the table. It first extends it beyond an MCU if that costs no decoding, and
// to the end for ReadArea. A negative MCU extends nothing.
func (m *Image) entriesUpTo(mcu int) (Entries, error) {
	x := &m.index
	x.mu.Lock()
	defer x.mu.Unlock()
	if x.entries == nil {
		x.entries = Entries{m.top()}
	}

	var err error
	switch last := x.entries[len(x.entries)-1]; {
	case x.ended || mcu < 0:
		return x.entries, x.damage
	case m.inAreas:
		x.entries, err = m.walkToEnd(x.entries)
		if x.ended = err == nil || isDamage(err); x.ended {
			x.damage = err
		}
	case m.HasMarkers() && mcu-int(last.mcu) >= max(m.first.restart, m.stride()):
		x.entries, x.ended, err = m.walkUntil(x.entries, func(e entry) bool { return int(e.mcu) > mcu })
	}
	return x.entries, err
}

func (m *Image) top() entry { return entry{bit: 8 * m.first.data} }

// stride returns the number of MCUs between entry points. Entering the file skips half as many.
func (m *Image) stride() int {
	const mostEntries = 1 << 18
	if m.inAreas {
		return max(8, m.first.mcus()/mostEntries)
	}
	return ceil(m.first.mcusX, 2)
}

func (s *scan) mcus() int { return s.mcusX * s.mcusY }

// enter continues at an entry point, and skips the MCUs from there to the given one.
func (d *sequential) enter(e entry, mcu int) error {
	d.entropy.start(d.scan, e.bit/8, 0)
	if every := d.scan.restart; every > 0 {
		d.restart, d.togo = int(e.mcu)/every, every-int(e.mcu)%every
	}
	for i, dc := range e.dc {
		d.prior[i] = int32(dc)
	}
	d.empty = e.empty

	err := d.ready()
	if err == nil && e.bit%8 > 0 {
		d.bits(uint(e.bit % 8))
	}
	for at := int(e.mcu); at < mcu && err == nil; at++ {
		err = d.read(1, true)
	}
	return err
}
