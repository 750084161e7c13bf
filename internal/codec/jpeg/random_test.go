package jpeg

import (
	"bytes"
	"strings"
	"sync"
	"testing"

	"pgregory.net/rapid"
)

// ReadRows returns the same rows as a Stream, with and without restart markers, and while other
// goroutines read.
func TestReadRows(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(r *rapid.T) {
		p := scene(r, sizes.Draw(r, "width"), rapid.IntRange(1, 150).Draw(r, "height"), 3)
		args := append(cjpegOptions(r), "-optimize")
		file := run(t, p.pnm(), "cjpeg", args...)
		by := rapid.OneOf(rapid.Just(1), by).Draw(r, "by")
		m, err := shrunk(file, by)
		if err != nil {
			r.Fatal(err)
		}
		progressive, rows := false, false
		for i, a := range args {
			progressive = progressive || a == "-progressive"
			rows = rows || a == "-restart" && !strings.HasSuffix(args[i+1], "B")
		}
		if rows && !progressive && !m.Random() || progressive && m.Random() {
			r.Fatalf("%v: random: %v", args, m.Random())
		}
		want, err := decodedAt(file, by, 1000)
		if err != nil {
			r.Fatal(err)
		}
		var all sync.WaitGroup
		for range 4 {
			y := rapid.IntRange(0, m.Height-1).Draw(r, "y")
			n := rapid.IntRange(0, m.Height-y).Draw(r, "n")
			all.Go(func() {
				got, s := newImage(m.Width, n, m.Channels), newImage(m.Width, n, m.Channels)
				if err := m.ReadRows(y, got.rows()); err != nil {
					t.Error(err)
				}
				part := &testImage{m.Width, n, m.Channels, want.data[y*m.Width*m.Channels:][:len(got.data)]}
				if !bytes.Equal(got.data, part.data) {
					t.Errorf("%v: rows %d to %d differ", args, y, y+n)
				}
				stream, err := m.Stream()
				if err != nil {
					t.Error(err)
					return
				}
				stream.Skip(y)
				if err := stream.ReadRows(s.rows()); err != nil {
					t.Error(err)
				}
				if !bytes.Equal(s.data, part.data) {
					t.Errorf("%v: rows %d to %d after skipped rows differ", args, y, y+n)
				}
			})
		}
		all.Wait()
	})
}

// Several callers that read in order, with overlapping rows, get the correct rows.
func TestReadOn(t *testing.T) {
	rapid.Check(t, func(r *rapid.T) {
		p := scene(r, sizes.Draw(r, "width"), rapid.IntRange(1, 300).Draw(r, "height"), 3)
		file := run(t, p.pnm(), "cjpeg", cjpegOptions(r)...)
		by := rapid.OneOf(rapid.Just(1), by).Draw(r, "by")
		m, err := shrunk(file, by)
		if err != nil {
			r.Fatal(err)
		}
		want, err := decodedAt(file, by, 1000)
		if err != nil {
			r.Fatal(err)
		}
		var at [6]int
		for range 20 {
			caller := rapid.IntRange(0, len(at)-1).Draw(r, "caller")
			y := min(max(at[caller]+rapid.IntRange(-20, 40).Draw(r, "step"), 0), m.Height-1)
			n := rapid.IntRange(1, min(m.Height-y, 40)).Draw(r, "n")
			got := newImage(m.Width, n, m.Channels)
			if err := m.ReadRows(y, got.rows()); err != nil {
				r.Fatal(err)
			}
			if !bytes.Equal(got.data, want.data[y*m.Width*m.Channels:][:len(got.data)]) {
				r.Fatalf("rows %d to %d differ", y, y+n)
			}
			at[caller] = y + n
		}
		if n := len(m.idle.streams); n > maxIdle() {
			r.Fatalf("%d streams are kept", n)
		}
		if err := m.ReadRows(m.Height-1, newImage(m.Width, 2, m.Channels).rows()); err == nil {
			r.Fatal("a row after the last one was read")
		}
	})
}

// Two callers that read one half each, alternately, need two passes.
func TestReadOnOnce(t *testing.T) {
	p := newImage(200, 400, 3)
	file := run(t, p.pnm(), "cjpeg")
	counted := &counter{Reader: bytes.NewReader(file)}
	m, err := Parse(counted, int64(len(file)))
	if err != nil {
		t.Fatal(err)
	}
	counted.begun = 0
	for y := 0; y < 200; y += 4 {
		for _, from := range []int{y, 200 + y} {
			n := min(10, m.Height-from) // the rows overlap
			if err := m.ReadRows(from, newImage(200, n, 3).rows()); err != nil {
				t.Fatal(err)
			}
		}
	}
	if counted.begun != 2 {
		t.Errorf("%d passes", counted.begun)
	}
}

// With restart markers at any interval, a reader of the lower half begins at a marker, and then
// continues from its own rows.
func TestReadFromMarker(t *testing.T) {
	for _, interval := range []string{"1", "10", "1B", "5B"} {
		file := run(t, newImage(200, 800, 3).pnm(), "cjpeg", "-restart", interval)
		counted := &counter{Reader: bytes.NewReader(file)}
		m, err := Parse(counted, int64(len(file)))
		if err != nil {
			t.Fatal(err)
		}
		counted.begun, counted.reads = 0, 0
		for y := 400; y < m.Height; y += 4 {
			if err := m.ReadRows(y, newImage(200, 4, 3).rows()); err != nil {
				t.Fatal(err)
			}
		}
		if counted.begun != 1 || counted.reads != 2 { // one read searches for the markers
			t.Errorf("interval %s: %d reads, %d from the top", interval, counted.reads, counted.begun)
		}
	}
}

// counter counts how often the data is read, and how often from its beginning.
type counter struct {
	*bytes.Reader
	reads, begun int
}

func (c *counter) ReadAt(b []byte, at int64) (int, error) {
	c.reads++
	if len(b) > 100 && at < 1000 {
		c.begun++
	}
	return c.Reader.ReadAt(b, at)
}

// Skip skips the next n rows, which is faster than reading them.
func (s *Stream) Skip(n int) { s.seek(s.y + n) }
