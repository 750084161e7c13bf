package distance

import (
	"math"
	"slices"

	"halorun/internal/span"
	"halorun/kernels/dtype"
)

// Source has the same rows of successive planes. A result is valid until the next call of its method.
type Source interface {
	// Marks returns what Marker.Mark makes of row y of plane z.
	Marks(z, y int) []byte
	// Samples returns that row. Only labels need it.
	Samples(z, y int) []byte
}

// Volume computes planes of a volume. The plane after its latest one costs least: each column along z is then searched
// only once. Only one goroutine may use it at a time.
type Volume struct {
	finisher
	height int
	latest int // the plane that nearest is for, or -1
	seen   int // the end of its window

	nearest [][2]edge // for each row
	open    []uint64  // for each row, the columns without a target in the rest of the window
	targets []uint64  // of the latest plane
	changed []uint64
	wanted  []uint64

	columns line // those of one word, one after the other
	rows    line // of the result, likewise
}

// NewVolume returns a Volume for planes of so many rows.
func NewVolume(r Rule, height int) *Volume {
	v := &Volume{Rule: r, height: height, latest: -1, columns: r.newLine(64 * height)}
	v.open, v.targets = make([]uint64, height*r.words()), make([]uint64, height*r.words())
	for range height {
		v.nearest = append(v.nearest, [2]edge{r.emptyEdge(up), r.emptyEdge(down)})
	}
	return v
}

// VolumeBytes returns the memory of a Volume for planes of so many rows.
func (r Rule) VolumeBytes(rows int) int64 {
	return int64(rows+2) * int64(16*(r.Width+128)+2*r.edgeBytes())
}

// Apply computes some rows of plane z, from row top on. window has all planes within reach.
func (v *Volume) Apply(dst [][]byte, from Source, window span.Span, z, top int) {
	if len(v.rows.squares) < len(dst)*v.Width {
		v.rows = v.newLine(len(dst) * v.Width)
	}
	for y := range v.height {
		v.moveTo(from, window, z, y)
	}
	v.latest, v.seen = z, window.Hi

	for i := range v.words() {
		if v.height == 1 {
			v.alongZ(v.rows.part(64*i, v.Width), from, z, 0, i)
			continue
		}
		for y := range v.height {
			v.alongZ(v.columns, from, z, y, i)
		}
		v.alongY(i, top, len(dst))
	}

	for y, row := range dst {
		var samples []byte
		if v.Labels {
			samples = from.Samples(z, top+y)
		}
		v.finish(row, v.rows.part(y*v.Width, (y+1)*v.Width), dtype.View[uint64](from.Marks(z, top+y)), samples, v.Limit)
	}
}

// moveTo finds the nearest targets along z for row y of plane z. After the plane before, only the columns change in which
// a target has ended, and those that had none ahead.
func (v *Volume) moveTo(from Source, window span.Span, z, y int) {
	follows := z == v.latest+1 && z > window.Lo
	targets, open := v.targets[y*v.words():][:v.words()], v.open[y*v.words():][:v.words()]
	v.changed = v.changed[:0]
	for i, now := range marks(dtype.View[uint64](from.Marks(z, y))).targets() {
		if !follows {
			targets[i], open[i] = math.MaxUint64, 0
		}
		v.changed, targets[i] = append(v.changed, targets[i]&^now), now
	}

	v.wanted = append(v.wanted[:0], v.changed...)
	v.search(from, up, span.Span{Lo: window.Lo, Hi: z}, y, v.wanted)
	v.search(from, down, span.Span{Lo: v.seen, Hi: window.Hi}, y, open)
	v.search(from, down, span.Span{Lo: z + 1, Hi: window.Hi}, y, v.changed)
	for i, left := range v.changed {
		open[i] |= left
		for x := range columns(i, left) {
			v.nearest[y][down].rows[x] = nowhere[down]
		}
		for x := range columns(i, v.wanted[i]) {
			v.nearest[y][up].rows[x] = nowhere[up]
		}
	}
}

// search notes the first target among some planes for the wanted columns of row y, and clears the bits of those that have one.
func (v *Volume) search(from Source, direction int, planes span.Span, y int, wanted []uint64) {
	e, first := &v.nearest[y][direction], slices.IndexFunc(wanted, func(word uint64) bool { return word != 0 })
	for passed := 0; first >= 0 && passed < planes.Hi-planes.Lo; passed++ {
		z := planes.Lo + inOrder(1-direction, passed, planes.Hi-planes.Lo)
		targets, left := dtype.View[uint64](from.Marks(z, y)), uint64(0)
		for i := first; i < len(wanted); i++ {
			found := targets[i] & wanted[i]
			wanted[i] &^= found
			left |= wanted[i]
			if found != 0 {
				v.note(e, from, z, y, i, found)
			}
		}
		if left == 0 {
			return
		}
	}
}

// note records the targets of word i in row y of plane z.
func (v *Volume) note(e *edge, from Source, z, y, i int, targets uint64) {
	for x := range columns(i, targets) {
		e.rows[x] = int32(z)
	}
	if v.Labels {
		samples := from.Samples(z, y)
		for x := range columns(i, targets) {
			e.labels[x] = v.labelAt(samples, x)
		}
	}
}

// alongZ writes the squares for word i of row y to element y of the columns.
func (v *Volume) alongZ(to line, from Source, z, y, i int) {
	near, targets := &v.nearest[y], v.targets[y*v.words()+i]
	if targets != 0 {
		v.note(&near[up], from, z, y, i, targets)
		v.note(&near[down], from, z, y, i, targets)
	}
	for x, at := 64*i, y; x < min(64*(i+1), v.Width); x, at = x+1, at+v.height {
		steps := min(z-int(near[up].rows[x]), int(near[down].rows[x])-z)
		to.squares[at] = v.Weights[2] * float64(steps*steps)
		if steps > math.MaxInt32/2 {
			to.squares[at] = math.Inf(1)
		}
		if v.Labels {
			to.labels[at] = nearerLabel(near, x, z)
		}
	}
}

// alongY turns the columns of word i into so many rows, from row top on.
func (v *Volume) alongY(i, top, rows int) {
	for x := 64 * i; x < min(64*(i+1), v.Width); x++ {
		column := v.columns.part(x%64*v.height, (x%64+1)*v.height)
		v.lower(column.squares, column.labels, v.Weights[1], v.Limit)
		for y := range rows {
			v.rows.squares[y*v.Width+x] = column.squares[top+y]
			if v.Labels {
				v.rows.labels[y*v.Width+x] = column.labels[top+y]
			}
		}
	}
}
