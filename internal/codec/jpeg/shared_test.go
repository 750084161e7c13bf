package jpeg

import (
	"bytes"
	"fmt"
	"maps"
	"slices"
	"sync"
	"testing"

	"pgregory.net/rapid"
)

// Callers that share a decoder get the rows and the damage of a Stream, however far apart they are.
func TestShare(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(r *rapid.T) {
		p := scene(r, sizes.Draw(r, "width"), rapid.IntRange(1, 300).Draw(r, "height"), 3)
		file := run(t, p.pnm(), "cjpeg", cjpegOptions(r)...)
		if rapid.Bool().Draw(r, "damaged") {
			harm := rapid.SampledFrom(slices.Sorted(maps.Keys(harms))).Draw(r, "harm")
			data := min(bytes.Index(file, []byte{0xff, markerSOS})+14, len(file)-1)
			file = harms[harm](file, rapid.IntRange(data, len(file)-1).Draw(r, "at"))
		}
		by := rapid.OneOf(rapid.Just(1), by).Draw(r, "by")
		plain, err := shrunk(file, by)
		if err != nil || plain.Keeps() {
			return
		}
		want := newImage(plain.Width, plain.Height, plain.Channels)
		if err := plain.ReadRows(0, want.rows()); err != nil {
			r.Fatal(err)
		}
		m, _ := shrunk(file, by)
		m.Share(rapid.IntRange(1, 100).Draw(r, "apart"))
		got, turn := newImage(m.Width, m.Height, m.Channels), rapid.IntRange(1, 60).Draw(r, "turn")
		var all sync.WaitGroup
		const callers = 3
		for caller := range callers {
			all.Go(func() {
				for y := caller * turn; y < m.Height; y += callers * turn {
					if err := m.ReadRows(y, got.rows()[y:min(y+turn, m.Height)]); err != nil {
						t.Error(err)
					}
				}
			})
		}
		all.Wait()
		same(t, fmt.Sprint("turns of ", turn), got, want)
		if m.first.restart == 0 && m.Damage() != plain.Damage() { // a jump to a marker may pass damage
			r.Fatalf("damage %d, not %d", m.Damage(), plain.Damage())
		}
	})
}

// Two callers in turns need one pass. A strict image gives the rows before its damage, and then an error.
func TestShareOnce(t *testing.T) {
	file := run(t, newImage(200, 800, 3).pnm(), "cjpeg")
	counted := &counter{Reader: bytes.NewReader(file[:len(file)*3/4])}
	m, err := Parse(counted, counted.Size())
	if err == nil {
		err = m.Tolerate(Undamaged)
	}
	if err != nil {
		t.Fatal(err)
	}
	m.Share(200)
	counted.begun = 0
	rows := newImage(200, 10, 3).rows()
	for _, y := range []int{100, 0, 110, 90, 200, 190, 300, 290} {
		if err := m.ReadRows(y, rows); err != nil {
			t.Fatal(err)
		}
	}
	if counted.begun != 1 {
		t.Errorf("%d passes", counted.begun)
	}
	if err := m.ReadRows(790, rows); err == nil {
		t.Error("missing rows were read")
	}
	if err := m.ReadRows(400, rows); err != nil {
		t.Error(err)
	}
}
