package objects

import (
	"cmp"
	"slices"

	"halorun/internal/table"
	"halorun/kernels/dtype"
)

// class counts the samples of one value.
type class struct{ key, count uint64 }

// classBytes is the size of a class.
const classBytes = 16

// histogram has the classes of an object, by ascending key.
type histogram struct{ classes []class }

// add counts samples, and returns the index of their class. A histogram that is too long for a
// table takes no further class, since the table will be refused.
func (h *histogram) add(key, count uint64) int {
	i, found := slices.BinarySearchFunc(h.classes, key, func(c class, key uint64) int { return cmp.Compare(c.key, key) })
	if found {
		h.classes[i].count += count
	} else if len(h.classes) <= table.MostClasses {
		h.classes = slices.Insert(h.classes, i, class{key, count})
	}
	return i
}

// classify adds the valid samples of one band to a histogram.
func classify[T sample](l *Thread, h *histogram, pixels []byte) {
	sign, isFloat := signOf(l.layout.Type), l.layout.Type.IsFloat()
	for _, v := range dtype.View[T](pixels) {
		if float64(v) == l.missing || v != v {
			continue
		}
		key := uint64(v) ^ sign
		if isFloat {
			key = keyOf(float64(v) + 0) // -0 becomes 0
		}

		// Most objects have the same classes, so the latest place of a value spares most searches.
		place := &l.classPlaces[uint8(int64(v))]
		if *place < len(h.classes) && h.classes[*place].key == key {
			h.classes[*place].count++
		} else {
			*place = h.add(key, 1)
		}
	}
}

var classifiers = [...]func(*Thread, *histogram, []byte){
	dtype.Uint8: classify[uint8], dtype.Int8: classify[int8], dtype.Uint16: classify[uint16], dtype.Int16: classify[int16],
	dtype.Uint32: classify[uint32], dtype.Int32: classify[int32], dtype.Uint64: classify[uint64], dtype.Int64: classify[int64],
	dtype.Float32: classify[float32], dtype.Float64: classify[float64],
}

func (h *histogram) appendTo(b []byte) []byte {
	b = appendAll(b, uint64(len(h.classes)))
	for _, c := range h.classes {
		b = appendAll(b, c.key^signBit, c.count)
	}
	return b
}

func (h *histogram) addFrom(n *numbers) {
	for left := n.next(); left > 0 && !n.short; left-- {
		h.add(n.next()^signBit, n.next())
	}
}

// appendCell appends the cell of the column table.Histogram.
func (h *histogram) appendCell(b []byte, t dtype.Type, whole float64) []byte {
	for _, c := range h.classes {
		if t.IsFloat() {
			b = table.AppendFloat(b, floatOf(c.key), 64)
		} else {
			b = appendKey(b, c.key, t)
		}
		b = append(table.AppendFloat(append(b, ':'), float64(c.count)/whole, 64), ' ')
	}
	return b
}
