package outline

import (
	"bytes"
	"encoding/json"
	"io"
	"math/rand/v2"
	"slices"
	"testing"

	"halorun/internal/table"
	"halorun/internal/testutil/testsample"
)

const side = 12

type mask [side][side]bool

func (m *mask) has(x, y int) bool { return 0 <= x && x < side && 0 <= y && y < side && m[y][x] }

// take removes the piece with a pixel, whose pixels share sides, and adds it to another mask.
func (m *mask) take(x, y int, to *mask) {
	if !m.has(x, y) {
		return
	}
	m[y][x], to[y][x] = false, true
	for _, d := range [][2]int{{1, 0}, {-1, 0}, {0, 1}, {0, -1}} {
		m.take(x+d[0], y+d[1], to)
	}
}

// addRow adds each pixel as a span.
func (m *mask) addRow(e *Edges, y int) {
	for x := range uint32(side) {
		if m[y][x] {
			e.Add(y, x, x+1)
		}
	}
}

type ring [][2]int

// polygonsOf returns the geometry that GeoJSON has for a cell.
func polygonsOf(t *testing.T, cell []byte) (polygons [][]ring) {
	frame := &table.Frame{Transform: [6]float64{1, 0, 0, 0, 1, 0}}
	lines := slices.Concat(table.AppendHeader(frame.Append(nil), []table.Column{{Type: table.Outline}}), cell, []byte("\n"))
	var file bytes.Buffer
	var parsed struct {
		Features []struct {
			Geometry struct {
				Type        string
				Coordinates json.RawMessage
			}
		}
	}
	rows, err := table.Scan(t.Context(), func(yield func(io.Reader) bool) { yield(bytes.NewReader(lines)) })
	if err != nil || rows.WriteGeoJSON(t.Context(), &file) != nil || json.Unmarshal(file.Bytes(), &parsed) != nil {
		t.Fatalf("%v: %s", err, &file)
	}
	g := parsed.Features[0].Geometry
	if g.Type == "Polygon" {
		g.Coordinates = slices.Concat([]byte("["), g.Coordinates, []byte("]"))
	}
	if err := json.Unmarshal(g.Coordinates, &polygons); err != nil || (len(polygons) == 1) != (g.Type == "Polygon") {
		t.Fatalf("%v: %s", err, &file)
	}
	return polygons
}

// fill adds the winding numbers of a ring, and returns its signed area. It is 0 unless the ring is closed, turns at each
// corner, and has no corner twice.
func (r ring) fill(winding *[side][side]int) (area int) {
	for i, a := range r[:len(r)-1] {
		b := r[i+1]
		if r[0] != r[len(r)-1] || slices.Index(r, a) != i || a[i%2] != b[i%2] || a == b {
			return 0
		}
		sign := min(1, max(-1, b[1]-a[1]))
		for y := min(a[1], b[1]); y < max(a[1], b[1]); y++ {
			for x := range a[0] {
				winding[y][x], area = winding[y][x]+sign, area+sign
			}
		}
	}
	return area
}

// Each polygon covers exactly one piece with simple rings, for any division of the rows.
func TestLaws(t *testing.T) {
	rng := rand.New(rand.NewPCG(testsample.Seed(t), 1))
	var whole, joined Edges
	for range 300 {
		var m mask
		share := rng.Float64()
		for i := range side * side {
			m[i/side][i%side] = rng.Float64() < share
		}
		m[rng.IntN(side)][rng.IntN(side)] = true
		whole.Reset()
		joined.Reset()
		parts := make([]Edges, 3)
		for y := range side {
			m.addRow(&whole, y)
			m.addRow(&parts[rng.IntN(len(parts))], y)
		}
		for i := range parts {
			if !joined.AddPart(parts[i].AppendPart(nil)) {
				t.Fatal("a part is too short")
			}
		}
		cell := whole.AppendCell(nil)
		if !bytes.Equal(cell, joined.AppendCell(nil)) {
			t.Fatalf("parts give another outline of %v", m)
		}
		for _, polygon := range polygonsOf(t, cell) {
			var winding [side][side]int
			for i, r := range polygon {
				if area := r.fill(&winding); area == 0 || (area > 0) != (i == 0) {
					t.Fatalf("ring %d of %v has the area %d", i, polygon, area)
				}
			}
			var piece mask
			m.take(polygon[0][1][0], polygon[0][1][1], &piece)
			for i := range side * side {
				if w := winding[i/side][i%side]; piece[i/side][i%side] != (w == 1) || w < 0 || w > 1 {
					t.Fatalf("%v is not the piece %v", polygon, piece)
				}
			}
		}
		if m != (mask{}) {
			t.Fatalf("no polygon has %v", m)
		}
	}
}

func FuzzPart(f *testing.F) {
	var e Edges
	e.Add(1, 2, 4)
	e.Add(2, 4, 5)
	f.Add(e.AppendPart(nil))
	f.Fuzz(func(t *testing.T, part []byte) {
		var e Edges
		if e.AddPart(part) {
			e.AppendCell(nil)
		}
	})
}
