package zarr

import (
	"bytes"
	"encoding/binary"
	"image"
	"io"
	"math"
	"testing"

	"halorun/internal/testutil/testfacts"
)

func TestChunksOfAnotherSizeAreRefused(t *testing.T) {
	for _, compression := range []string{"", "blosc", "gzip", "lz4", "zlib", "zstd"} {
		for name, chunk := range map[string][]byte{
			"empty":     {},
			"too short": compressed(compression, make([]byte, 15)),
			"too long":  compressed(compression, make([]byte, 17)),
			"truncated": compressed(compression, make([]byte, 16))[:7],
			"huge":      make([]byte, 1<<17),
		} {
			f := newFolder(t)
			f.putArray("", []int{4, 4})
			if compression != "" {
				f.change("zarr.json", codecs("bytes", compression))
			}
			f.files["c/0/0"] = chunk

			if _, err := readPage(t, first(t, f.store("")), 0, 0); !testfacts.States(err, "c/0/0") || isUnsupported(err) {
				t.Errorf("%s, compression %q: got %v, want a damaged chunk", name, compression, err)
			}
		}
	}
}

func TestChunksOutsideTheirShardAreRefused(t *testing.T) {
	for _, entry := range [][2]uint64{{1000, 4}, {0, 1000}, {math.MaxUint64, 4}, {4, math.MaxUint64}, {math.MaxUint64 - 1, 4}} {
		f := shardedFolder(t)
		shard := f.files["c/0/0"]
		if _, err := binary.Encode(shard[len(shard)-4*indexEntryBytes:], binary.LittleEndian, entry); err != nil {
			t.Fatal(err)
		}
		m := first(t, f.store(""))

		if _, err := readPage(t, m, 0, 0); !testfacts.States(err, "c/0/0") {
			t.Errorf("offset and size %v: got %v, want an error about the shard", entry, err)
		}
		for at, n := range deliver(t, m.Plane(0, 0), 0).Locate(image.Rect(0, 0, 2, 2))[0].Ranges {
			t.Errorf("offset and size %v: %d bytes at %d would be requested", entry, n, at)
		}
	}
}

func TestAPartOfATruncatedStreamIsRefused(t *testing.T) {
	for _, name := range []string{"gzip", "zlib", "zstd"} {
		stored := section(compressed(name, make([]byte, 10)))
		if _, err := new(unpacker).unpack(packing{compressor: compressors[name]}, nil, 20, 30, 40, stored); err == nil {
			t.Errorf("%s: got no error", name)
		}
	}
}

func TestFlatArraysReportTheErrorOfTheirFile(t *testing.T) {
	m, err := Flat(bytes.NewReader(make([]byte, 15)), 0, Element{Name: "uint8", Size: 1}, []int{4, 4}, false, "")
	if err != nil {
		t.Fatal(err)
	}

	if _, err := readPage(t, m, 0, 0); err != io.EOF {
		t.Errorf("got %v, want %v", err, io.EOF)
	}
}

func TestAnUnknownCompressorInBloscIsUnsupported(t *testing.T) {
	f := newFolder(t)
	f.putArray("", []int{4, 4}, codecs("bytes", "blosc"))
	f.files["c/0/0"] = compressed("blosc", make([]byte, 16))
	f.files["c/0/0"][2] = 7 << 5 // the highest three flags name the compressor

	if _, err := readPage(t, first(t, f.store("")), 0, 0); !isUnsupported(err) {
		t.Errorf("got %v", err)
	}
}
