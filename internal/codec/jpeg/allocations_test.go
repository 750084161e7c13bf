package jpeg

import (
	"bytes"
	"runtime"
	"testing"

	"halorun/internal/scratch/scratchtest"
	"halorun/internal/testutil/testsample"
)

// A Stream takes about as much memory as Memory says, and no more for more rows.
func TestMemory(t *testing.T) {
	if testsample.Racing() {
		testsample.Skip(t, "the race detector changes what is allocated")
	}
	testsample.AnyProcessor(t)
	p := newImage(1600, 1200, 3)
	for i := range p.data {
		p.data[i] = byte(i * i >> 7)
	}
	files := scratchtest.New(t)
	for _, args := range [][]string{nil, {"-progressive"}} {
		file := run(t, p.pnm(), "cjpeg", args...)
		m, err := Parse(bytes.NewReader(file), int64(len(file)))
		if err != nil {
			t.Fatal(err)
		}
		row := newImage(m.Width, 1, 3).rows()
		takes := func(memory int64) int64 {
			var before, after runtime.MemStats
			runtime.GC() // two collections empty closedDecoders
			runtime.GC()
			runtime.ReadMemStats(&before)
			s, err := m.StreamIn(memory, files.Make)
			if err != nil {
				t.Fatal(err)
			}
			defer s.Close()
			for range m.Height {
				if err := s.ReadRows(row); err != nil {
					t.Fatal(err)
				}
			}
			runtime.ReadMemStats(&after)
			return int64(after.TotalAlloc - before.TotalAlloc)
		}
		if took := takes(m.Memory()); took > m.Memory()*5/4 || took < m.Memory()/3 {
			t.Errorf("%v: Memory is %d, but reading takes %d bytes", args, m.Memory(), took)
		} else if args == nil && took > 2<<20 {
			t.Errorf("a row of MCUs takes %d bytes", took)
		}
		if took := takes(0); took > m.Least()*5/4 || took < m.Least()/3 || m.Least() > 4<<20 {
			t.Errorf("%v: Least is %d, but reading takes %d bytes", args, m.Least(), took)
		}
		if took, most := takes(m.Memory()/2), m.Memory()/2; args != nil && took > most {
			t.Errorf("%v: with a limit of %d bytes, reading takes %d", args, most, took)
		}
	}
	if len(files.Made()) != 2 || files.Open() > 0 {
		t.Errorf("%d scratch files, of which %d are still open", len(files.Made()), files.Open())
	}
}
