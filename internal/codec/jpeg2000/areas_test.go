package jpeg2000

import (
	"bytes"
	"image"
	"io"
	"sync"
	"sync/atomic"
	"testing"
)

type countingReader struct {
	io.ReaderAt
	bytes atomic.Int64
}

func (r *countingReader) ReadAt(p []byte, at int64) (int, error) {
	r.bytes.Add(int64(len(p)))
	return r.ReaderAt.ReadAt(p, at)
}

func counted(t *testing.T, data []byte) (*Image, *countingReader) {
	r := &countingReader{ReaderAt: bytes.NewReader(data)}
	m, err := Open(r, int64(len(data)))
	must(t, err)
	return m, r
}

func TestAreasReadAndDecodeLittleTwice(t *testing.T) {
	p := testImage{width: 2200, height: 96, components: 1, bits: 8}
	for _, flags := range []string{"-I -r 2", "-c [256,256] -p RPCL -PLT", "-t 200,96 -TLM -PLT"} {
		data := compress(t, p, "-n 3 "+flags)
		m, r := counted(t, data)
		all, g := whole(m, 0), m.Grid(0)
		size, shift := image.Pt(g.Width, g.Height), image.Pt(g.Left, g.Top)
		var group sync.WaitGroup
		var parts sync.Map
		for index := range points(cellsUnder(all.Add(shift), size)) {
			group.Go(func() {
				area := cell(index, size).Sub(shift).Intersect(all)
				pixels, err := read(m, 0, area)
				if err != nil {
					t.Error(err)
				}
				parts.Store(area, pixels)
			})
		}
		group.Wait()
		decoded, bytesRead, blocks := m.decoded.Load(), r.bytes.Load(), 0
		for number := range m.tiles.X {
			tile, err := m.keptTile(m.found, number)
			must(t, err)
			blocks += tile.blockCount
		}
		if decoded > int64(blocks) || bytesRead > int64(len(data))*11/10 {
			t.Errorf("%s: decoded %d of %d blocks, read %d of %d bytes", flags, decoded, blocks, bytesRead, len(data))
		}
		pixels := pixelsOf(t, m, 0, all)
		for area, part := range parts.Range {
			if !bytes.Equal(part.([]byte), cropped(pixels, all, area.(image.Rectangle))) {
				t.Errorf("%s: %v differs from the whole picture", flags, area)
			}
		}

		m, r = counted(t, data)
		pixelsOf(t, m, 0, image.Rect(1050, 20, 1060, 30))
		if m.decoded.Load() > 7 || r.bytes.Load() > int64(len(data)/4) {
			t.Errorf("%s: a crop decoded %d blocks, read %d of %d bytes", flags, m.decoded.Load(), r.bytes.Load(), len(data))
		}
	}
}
