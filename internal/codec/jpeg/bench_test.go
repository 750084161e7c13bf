package jpeg

import (
	"bytes"
	"fmt"
	"image"
	stdjpeg "image/jpeg"
	"io"
	"os"
	"path/filepath"
	"testing"

	"halorun/internal/scratch/scratchtest"
)

// benchImages returns the files in HALORUN_BENCH_JPEG, a list like PATH, or else a photograph
// from testdata.
func benchImages(b *testing.B) map[string][]byte {
	files := map[string][]byte{}
	paths := filepath.SplitList(os.Getenv("HALORUN_BENCH_JPEG"))
	if len(paths) == 0 {
		paths = []string{"../../../testdata/rocket.jpg"}
	}
	for _, path := range paths {
		data, err := os.ReadFile(path)
		if err != nil {
			b.Fatal(err)
		}
		files[filepath.Base(path)] = data
	}
	return files
}

// peer decodes with image/jpeg, which leaves the image in YCbCr.
func BenchmarkDecode(b *testing.B) {
	for name, file := range benchImages(b) {
		m, err := Parse(bytes.NewReader(file), int64(len(file)))
		if err != nil {
			b.Fatal(err)
		}
		size := int64(m.Width * m.Height * m.Channels)
		b.Run("ours/"+name, func(b *testing.B) {
			b.SetBytes(size)
			rows := newImage(m.Width, 16, m.Channels).rows()
			for b.Loop() {
				s, err := m.Stream()
				if err != nil {
					b.Fatal(err)
				}
				readThrough(b, m, s, rows)
			}
		})
		b.Run("peer/"+name, func(b *testing.B) {
			b.SetBytes(size)
			for b.Loop() {
				if _, err := stdjpeg.Decode(bytes.NewReader(file)); err != nil {
					b.Fatal(err)
				}
			}
		})
	}
}

// BenchmarkShrink reads images at all sizes. peer is djpeg, including the time to start it.
// SetBytes has the full size, so that speeds at different sizes are comparable.
func BenchmarkShrink(b *testing.B) {
	for name, file := range benchImages(b) {
		for _, by := range []int{1, 2, 4, 8} {
			m, err := shrunk(file, by)
			if err != nil {
				b.Fatal(err)
			}
			size := int64(m.frame.width * m.frame.height * m.Channels)
			b.Run(fmt.Sprintf("ours/%s/%d", name, by), func(b *testing.B) {
				b.SetBytes(size)
				rows := newImage(m.Width, 16, m.Channels).rows()
				for b.Loop() {
					s, err := m.Stream()
					if err != nil {
						b.Fatal(err)
					}
					readThrough(b, m, s, rows)
				}
			})
			b.Run(fmt.Sprintf("peer/%s/%d", name, by), func(b *testing.B) {
				b.SetBytes(size)
				for b.Loop() {
					run(b, file, "djpeg", "-pnm", "-scale", fmt.Sprint("1/", by), "-outfile", "/dev/null")
				}
			})
		}
	}
}

func BenchmarkEncode(b *testing.B) {
	for name, file := range benchImages(b) {
		p, err := decoded(file, 1000)
		if err != nil {
			b.Fatal(err)
		}
		rows := p.rows()
		b.Run("ours/"+name, func(b *testing.B) {
			b.SetBytes(int64(len(p.data)))
			var dst []byte
			for b.Loop() {
				e, err := NewEncoder(Options{Width: p.width, Height: p.height, Channels: p.channels, Quality: 90})
				if err != nil {
					b.Fatal(err)
				}
				for y := 0; y < p.height; y += e.SegmentRows() {
					if dst, err = e.Encode(dst[:0], y, rows[y:min(y+e.SegmentRows(), p.height)]); err != nil {
						b.Fatal(err)
					}
				}
			}
		})
		b.Run("peer/"+name, func(b *testing.B) {
			b.SetBytes(int64(len(p.data)))
			img := image.NewRGBA(image.Rect(0, 0, p.width, p.height))
			for i := range p.width * p.height {
				copy(img.Pix[4*i:], p.data[3*i:3*i+3])
			}
			for b.Loop() {
				if err := stdjpeg.Encode(io.Discard, img, &stdjpeg.Options{Quality: 90}); err != nil {
					b.Fatal(err)
				}
			}
		})
	}
}

// BenchmarkProgressive reads a progressive image with its coefficients in memory and in a scratch
// file.
func BenchmarkProgressive(b *testing.B) {
	p := newImage(4000, 3000, 3)
	for i := range p.data {
		x, y := i/3%p.width, i/3/p.width
		p.data[i] = byte(x/9+y/7+i%3*30) ^ byte(i*i>>9&7)
	}
	file := run(b, p.pnm(), "cjpeg", "-quality", "90", "-progressive")
	m, err := Parse(bytes.NewReader(file), int64(len(file)))
	if err != nil {
		b.Fatal(err)
	}
	files := scratchtest.New(b)
	rows := newImage(m.Width, 16, m.Channels).rows()
	for name, memory := range map[string]int64{"memory": m.Memory(), "scratch": 16 << 20} {
		b.Run(name, func(b *testing.B) {
			b.SetBytes(int64(len(p.data)))
			for b.Loop() {
				s, err := m.StreamIn(memory, files.Make)
				if err != nil {
					b.Fatal(err)
				}
				readThrough(b, m, s, rows)
			}
		})
	}
}

// readThrough reads a stream to its end, a few rows at a time, and closes it.
func readThrough(b *testing.B, m *Image, s *Stream, rows [][]byte) {
	defer s.Close()
	for y := 0; y < m.Height; y += len(rows) {
		if err := s.ReadRows(rows[:min(len(rows), m.Height-y)]); err != nil {
			b.Fatal(err)
		}
	}
}
