package main

import (
	"bytes"
	"encoding/binary"
	"io"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"halorun/internal/codec/heif"
)

func fixture(t testing.TB, name string) []byte {
	t.Helper()
	b, err := os.ReadFile("testdata/" + name + ".heic")
	if err != nil {
		t.Fatal(err)
	}
	return b
}

// compareDecoders reports whether decodeTiles accepts a file. Its pixels must then be those of libheif.
func compareDecoders(t *testing.T, file []byte, alpha bool) bool {
	t.Helper()
	from := io.NewSectionReader(bytes.NewReader(file), 0, int64(len(file)))
	m, err := heif.Parse(from, from.Size())
	if err != nil {
		t.Fatal(err)
	}
	got := decodeTiles(m, wanted{alpha, 1})
	if got == nil {
		return false
	}
	defer got.memory.Free()
	defer closeModules()
	want, err := decodeHEIC(m, from, wanted{alpha, 1})
	if err != nil {
		return true // libheif checks more fields that the pixels do not depend on
	}
	pixels := func(p *decodedImage) []byte {
		var b band
		paint, top := p.newPainter(), 0
		for rows := range slices.Chunk(b.rows(3*p.width, p.height), 37) {
			paint(rows, top)
			top += len(rows)
		}
		for i := 0; alpha && i < len(b.bytes); i += 3 { // only green is used
			b.bytes[i], b.bytes[i+2] = 0, 0
		}
		return b.bytes
	}
	if !bytes.Equal(pixels(got), pixels(want)) {
		t.Error("the pixels differ from those of libheif")
	}
	return true
}

func TestTilesEqualLibheif(t *testing.T) {
	if err := openRuntime(filepath.Join(os.Getenv("XDG_CACHE_HOME"), "halorun", "codec")); err != nil {
		t.Fatal(err)
	}
	rng := rand.New(rand.NewPCG(1, 2))
	for _, name := range []string{"stream420", "stream422", "stream444", "streamgrey", "streamlossless", "tiles", "alpha"} {
		t.Run(name, func(t *testing.T) {
			file := fixture(t, name)
			if !compareDecoders(t, file, name == "alpha") {
				t.Fatal("it is refused")
			}
			// A changed bit in the parameter sets or the slice must be refused, or change both decoders alike.
			sets, slice := bytes.Index(file, []byte("hvcC"))+60, bytes.Index(file, []byte("mdat"))+4
			for range 4 {
				for _, at := range []int{sets + rng.IntN(50), slice + rng.IntN(16), slice + rng.IntN(len(file)-slice)} {
					damaged := bytes.Clone(file)
					damaged[at] ^= 1 << rng.IntN(8)
					compareDecoders(t, damaged, false)
				}
			}
		})
	}
	t.Run("turned", func(t *testing.T) {
		file := fixture(t, "tiles")
		property := func(kind string) []byte { return file[bytes.Index(file, []byte(kind))+4:] }
		for i := range byte(8) {
			property("irot")[0], property("imir")[0] = i&3, i>>2
			binary.BigEndian.PutUint32(property("clap")[16:], uint32(rng.IntN(39)-19))
			binary.BigEndian.PutUint32(property("clap")[24:], uint32(rng.IntN(39)-19))
			if !compareDecoders(t, file, false) {
				t.Fatal("it is refused")
			}
		}
	})
}

// FuzzDecode covers package hevc and the painting of its tiles. They run outside the sandbox of
// WebAssembly.
func FuzzDecode(f *testing.F) {
	for _, name := range []string{"stream420", "stream422", "stream444", "streamgrey", "streamlossless", "tiles", "deep", "alpha"} {
		f.Add(fixture(f, name))
	}
	f.Fuzz(func(t *testing.T, file []byte) {
		m, err := heif.Parse(io.NewSectionReader(bytes.NewReader(file), 0, int64(len(file))), int64(len(file)))
		if err != nil || m.Codec == "avif" || m.ModuleMemory() > 256<<20 {
			return
		}
		p := decodeTiles(m, wanted{m.Alpha, 1})
		if p == nil {
			return
		}
		defer p.memory.Free()

		var whole, last band
		p.newPainter()(whole.rows(3*p.width, p.height), 0)
		p.newPainter()(last.rows(3*p.width, 1), p.height-1)
		if !bytes.HasSuffix(whole.bytes, last.bytes) {
			t.Error("the last row alone differs from that of the whole image")
		}
	})
}
