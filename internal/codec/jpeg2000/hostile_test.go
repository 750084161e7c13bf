package jpeg2000

import (
	"bytes"
	"errors"
	"image"
	"slices"
	"strings"
	"testing"

	"halorun/internal/codec/jpeg"
	"halorun/internal/testutil/testsample"
)

func samplesOfAllKinds(t testing.TB) (files [][]byte) {
	p := testImage{width: 24, height: 18, components: 3, bits: 8}
	for _, flags := range []string{
		"-r 4,1 -I", "-t 16,16 -d 3,1 -PLT -TLM -TP R -p RPCL", "-M 59 -SOP -EPH -c [16,16] -b 8,8",
	} {
		files = append(files, compress(t, p, "-n 2 "+flags))
	}
	return append(files, withPalette(compress(t, testImage{width: 24, height: 18, components: 1, bits: 2}, "-n 2")))
}

// readAll decodes a file in the given mode.
func readAll(data []byte, strict bool) (m *Image, pixels []byte, err error) {
	m, err = Open(bytes.NewReader(data), int64(len(data)))
	if err == nil && strict {
		err = m.Tolerate(jpeg.Undamaged)
	}
	if err == nil {
		pixels, err = read(m, 0, whole(m, 0))
	}
	return m, pixels, err
}

// A cut file can be read if its header is whole. It counts as incomplete, unless only the end marker is missing.
func TestCutFiles(t *testing.T) {
	for _, data := range samplesOfAllKinds(t)[:3] {
		m, want, err := readAll(data, true)
		must(t, err)
		header := int(m.body.at) + 2
		for _, n := range append(testsample.Places(t, len(data), 20), len(data)-2, len(data)-1) {
			m, got, err := readAll(data[:n], false)
			damage := jpeg.Incomplete
			if n >= len(data)-2 {
				damage = jpeg.Untidy
			}
			switch {
			case n < header && isDamage(err):
			case err != nil || m.Damage() != damage || damage == jpeg.Untidy && !bytes.Equal(got, want):
				t.Fatalf("%d of %d bytes: error %v, or the wrong damage or pixels", n, len(data), err)
			}
			_, _, err = readAll(data[:n], true)
			if !isDamage(err) {
				t.Fatalf("%d of %d bytes, strictly: %v", n, len(data), err)
			}
		}
	}
}

func TestSegmentationSymbols(t *testing.T) {
	data := compress(t, testImage{width: 92, height: 84, components: 3, bits: 15, signed: true}, "-n 2 -b 4,8 -r 6 -M 34")
	m, _, err := readAll(data, true)
	if err != nil || distance(t, data, m, 0) != 0 {
		t.Errorf("a file of OpenJPEG with cut blocks: error %v, or other pixels", err)
	}
	data = compress(t, testImage{width: 32, height: 32, components: 1, bits: 8}, "-n 1 -M 32")
	data[len(data)/3] ^= 0x10
	m, _, err = readAll(data, false)
	if err != nil || m.Damage() != jpeg.Incomplete {
		t.Errorf("a changed bit: error %v, or no damage", err)
	}
}

func TestRefusals(t *testing.T) {
	data := samplesOfAllKinds(t)[0]
	cod := bytes.Index(data, []byte{0xff, 0x52})
	const huge = "\x7f\x00\x00\x00\x7f\x00\x00\x00"
	for _, c := range []struct {
		at          int
		bytes, fact string
	}{
		{6, "\x40\x00", "HTJ2K"},
		{cod + 12, "\x40", "HTJ2K"},
		{6, "\x80\x01", "Part 2"},
		{cod + 13, "\x02", "Part 2"},
		{42, "\x17", "24 bits"},
		{8, huge + string(make([]byte, 8)) + huge, "code-blocks"},
	} {
		changed := slices.Clone(data)
		copy(changed[c.at:], c.bytes)
		m, err := OpenTile(changed, false)
		if err == nil {
			_, err = read(m, 0, image.Rect(0, 0, 1, 1))
		}
		refusal, is := errors.AsType[*UnsupportedError](err)
		if !is || !strings.Contains(refusal.Feature, c.fact) {
			t.Errorf("%s: got %v", c.fact, err)
		}
	}
}

// The tables of a tile with its own COD are planned for, or else the tile is refused.
func TestOwnCodingStaysWithinThePlan(t *testing.T) {
	data := compress(t, testImage{width: 256, height: 128, components: 1, bits: 8}, "-n 1 -t 128,128")
	const tinyPrecincts = "\xff\x52\x00\x0d\x01\x00\x00\x01\x00\x00\x04\x04\x00\x01\x00"
	plain := opened(t, data)
	d, err := plain.directory()
	must(t, err)
	for number := range 2 {
		changed := slices.Clone(data)
		copy(changed[d.parts[number][0].at+startBytes:], tinyPrecincts+"\xff\x93")
		m, _, err := readAll(changed, false)
		_, refused := errors.AsType[*UnsupportedError](err)
		planned := m.Kept(0) >= tableBytes(128*128, 0, 0, 0)
		if planned != (number == 0) || refused == planned {
			t.Errorf("tile %d: %d bytes are planned, error %v", number, m.Kept(0), err)
		}
	}
}

// FuzzRead checks that nothing panics, and that even the pixels of a damaged file do not depend on the area.
func FuzzRead(f *testing.F) {
	for _, data := range samplesOfAllKinds(f) {
		f.Add(data)
	}
	f.Fuzz(func(t *testing.T, data []byte) {
		m, err := OpenTile(data, false)
		if err != nil {
			return
		}
		for _, level := range []int{0, m.Levels() - 1} {
			if m.Work(level) <= 0 || m.Kept(level) <= 0 {
				t.Error("an estimate of memory is not positive")
			}
			all := whole(m, level).Intersect(image.Rect(0, 0, 32, 32))
			area := image.Rectangle{all.Max.Div(2), all.Max}
			m.Ranges(level, area, func(at, n int64) {
				if at < 0 || n < 0 || at+n > int64(len(data)) {
					t.Errorf("%d bytes at %d are not in the file", n, at)
				}
			})
			part, partErr := read(m, level, area)
			pixels, err := read(m, level, all)
			if partErr == nil && err == nil && !bytes.Equal(part, cropped(pixels, all, area)) {
				t.Errorf("%v differs from %v", area, all)
			}
		}
	})
}
