package source_test

import (
	"bytes"
	"errors"
	"fmt"
	"image"
	"io"
	"testing"

	"halorun/internal/raster/source"
	"halorun/internal/raster/source/sourcetest"
	"halorun/internal/rowbuf"
	"halorun/internal/samples"
	"halorun/internal/testutil/testfacts"
)

// bufferBytes is how much a conversion reads at a time.
const bufferBytes = 256 << 10

// packedGrey returns a file of grey with fewer than 8 bits, and the picture that it shows.
func packedGrey(t *testing.T, width, height, bits int) ([]byte, picture) {
	rowBytes, white := (width*bits+7)/8, 1<<bits-1
	content := randomBytes(newRandom(t), rowBytes*height)

	want := picture{width, height, 1, make([]byte, width*height)}
	for y := range height {
		for x := range width {
			stored := int(content[y*rowBytes+x*bits/8]) >> (8 - bits - x*bits%8) & white
			want.samples[y*width+x] = byte(stored * 255 / white)
		}
	}
	return content, want
}

func openPacked(t *testing.T, content []byte, p picture, bits int) source.Source {
	h := source.NewHeader(p.width, p.height, samples.Plain(1, bits))
	if err := h.SetRows(0, int64(len(content))); err != nil {
		t.Fatal(err)
	}
	return open(t, remoteFile(t, &object{content: content}), h, anySize)
}

func TestPackedRowsGiveAnyBox(t *testing.T) {
	for _, bits := range []int{1, 2, 4} {
		t.Run(fmt.Sprint(bits, " bits"), func(t *testing.T) {
			content, want := packedGrey(t, 37, 9, bits)

			checkArea(t, openPacked(t, content, want, bits), want, want.bounds())
			sourcetest.Laws(t, 1, func() source.Source { return openPacked(t, content, want, bits) })
		})
	}
}

func TestPackedRowLargerThanTheBuffer(t *testing.T) {
	content, want := packedGrey(t, 2*bufferBytes+3, 2, 4)

	checkArea(t, openPacked(t, content, want, 4), want, want.bounds())
}

func TestConversionAtTheLimitsOfItsBuffer(t *testing.T) {
	for name, c := range map[string]struct{ width, height, storedBytes int }{
		"many rows":      {100, 2*bufferBytes/300 + 1, 3},
		"a row fills it": {bufferBytes / 4, 2, 4},
		"a larger row":   {bufferBytes/3 + 2, 2, 3},
		"a larger pixel": {2, 2, bufferBytes + 1},
	} {
		t.Run(name, func(t *testing.T) {
			p := newPicture(t, c.width, c.height, c.storedBytes)
			lastByte := func(dst, src []byte) {
				for x := range dst {
					dst[x] = src[(x+1)*c.storedBytes-1]
				}
			}
			rows := source.Rows{
				Bytes:   c.width * c.storedBytes,
				Offset:  func(y int) int64 { return int64(y * c.width * c.storedBytes) },
				Convert: &source.Conversion{Pixels: 1, Bytes: c.storedBytes, PixelBytes: 1, Apply: lastByte},
			}

			got := rowbuf.New(c.height, c.width)
			if err := rows.Read(localFile(t, p.samples).File, 0, got); err != nil {
				t.Fatal(err)
			}

			if !bytes.Equal(rowbuf.Join(got), p.pick([]int{c.storedBytes}).samples) {
				t.Error("the rows differ from the last byte of each pixel")
			}
		})
	}
}

func TestFailedReadOfRowsIsNotDamage(t *testing.T) {
	for name, c := range map[string]struct {
		width int
		bands []int
	}{
		"as stored":          {5, nil},
		"converted":          {5, []int{2}},
		"wide and converted": {bufferBytes/3 + 1, []int{2}},
	} {
		t.Run(name, func(t *testing.T) {
			p := newPicture(t, c.width, 2, 3)
			file := &object{content: p.samples}
			request := anySize
			request.Bands = c.bands
			s := open(t, fileOf(t, file, len(p.samples)), p.withRows(t), request)

			// Callers take io.EOF for a regular end, or for a file that was always too short.
			file.content = p.samples[:len(p.samples)-1]
			if err := readError(s); err == nil || errors.Is(err, io.EOF) {
				t.Errorf("a file that has shrunk gives the error %v", err)
			}

			file.err = errDisk
			if err := readError(s); err != errDisk {
				t.Errorf("got %v, want the disk's error as it is", err)
			}
		})
	}
}

func TestSetRowsNeedsEveryByte(t *testing.T) {
	const body, width, height = 11, 13, 7
	for bits, rowBytes := range map[int]int64{1: 2, 4: 7, 8: 13, 16: 26} {
		h := source.NewHeader(width, height, samples.Plain(1, bits))
		size := body + height*rowBytes

		if err := h.SetRows(body, size); err != nil {
			t.Errorf("%d bits: a complete file is refused: %v", bits, err)
		}
		if err := h.SetRows(body, size-1); !testfacts.States(err, "13×7", fmt.Sprint(size-1)) {
			t.Errorf("%d bits: a file without its last byte gives %v", bits, err)
		}
	}
}

func TestAdjacentRowsTakeOneRead(t *testing.T) {
	p := newPicture(t, 10, 6, 3)
	file := &object{content: p.samples}
	s := open(t, fileOf(t, file, len(p.samples)), p.withRows(t), anySize)

	checkArea(t, s, p, image.Rect(0, 1, 10, 5))

	if n := file.reads.Load(); n != 1 {
		t.Errorf("%d reads, want 1", n)
	}
}
