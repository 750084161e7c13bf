package tiff

import (
	"bytes"
	"encoding/json"
	"math"
	"strconv"

	"halorun/internal/notice"
)

const (
	tagImageDepth = 32997
	tagTileDepth  = 32998
	tagUIC2       = 33629 // of MetaMorph; it has a value for each slice
)

// volume describes the slices that share a directory. If it is the only page of its file, the slices
// count as the pages.
type volume struct {
	slices   int64
	readable bool // Options.Page can choose any slice
	// The tables list the blocks of this many layers for each plane. A block holds deep slices, which
	// lie step bytes apart.
	layers, deep, step int64
	chosen             int64 // from 0
}

// volume returns the slices of a directory.
func (d *directory) volume() volume {
	if d.at == d.first {
		if v := d.common.volume(); v.slices > 0 {
			return v
		}
	}
	return d.findVolume()
}

// findVolume finds how the slices of d are stored. Either the tag ImageDepth declares them and the
// tables list the blocks of all slices, or the tables list only the first slice and the others
// follow it uncompressed, as in large files of ImageJ.
func (d *directory) findVolume() volume {
	s := volume{slices: d.declaredSlices(), layers: 1, deep: 1}
	if s.slices == 1 {
		return s
	}
	l := d.layout()
	planes, inBlock := l.planes()
	b, err := level{directory: d, stored: d.pixels(), shown: d.pixels()}.layOut(planes, inBlock*l.bits)
	if err != nil || b.offsets == nil {
		return s
	}
	total, ok := b.bytes()
	if !ok || total == 0 {
		return s
	}
	raw := l.compression == compressNone && !l.chroma.some()
	s.deep = positive(d.peek(tagTileDepth, 1))
	if layers := (s.slices-1)/s.deep + 1; d.has(tagImageDepth) && b.offsets.count/b.cells()/int64(planes) >= layers {
		s.layers, s.step = layers, b.rowBytes*int64(b.blockH)
		s.readable = s.deep == 1 || raw && b.tiled && s.slices <= d.size/total
	} else if first, _, err := b.place(0); err == nil {
		s.deep, s.step = s.slices, total
		// Programs copy the description of a stack to files of one slice, whose directory may follow the samples.
		end := d.size
		if int64(d.at) > first {
			end = int64(d.at)
		}
		s.readable = raw && s.slices <= (end-first)/total
	}
	s.readable = s.readable && d.onlyPage()
	return s
}

func positive(n uint64) int64 { return int64(max(1, min(n, math.MaxInt32))) }

// declaredSlices returns how many slices the tags or the description announce for this directory.
func (d *directory) declaredSlices() int64 {
	if n := positive(d.peek(tagImageDepth, 1)); n > 1 {
		return n
	}
	text := d.text(tagDescription, headBytes)
	if bytes.HasPrefix(text, []byte("{")) {
		var shaped struct { // of tifffile
			Shape     []float64
			Truncated bool
		}
		if json.Unmarshal(d.text(tagDescription, maxTag), &shaped) == nil && shaped.Truncated {
			n := 1.0
			for _, side := range shaped.Shape {
				n *= side
			}
			n /= float64(d.pixels()[0]) * float64(d.pixels()[1]) * float64(d.peek(tagSamples, 1))
			if n > 1 {
				return int64(min(n, math.MaxInt32))
			}
		}
	}
	n := d.entries[tagUIC2].count
	if _, rest, ok := bytes.Cut(text, []byte("\nimages=")); ok && (bytes.HasPrefix(text, []byte("ImageJ=")) || bytes.HasPrefix(text, []byte("SCIFIO="))) {
		line, _, _ := bytes.Cut(rest, []byte("\n"))
		n, _ = strconv.ParseUint(string(bytes.TrimSpace(line)), 10, 64)
	}
	if n > 1 && d.onlyPage() { // otherwise each slice has a directory
		return positive(n)
	}
	return 1
}

// onlyPage reports whether d comes first in its file, and no other page follows.
func (d *directory) onlyPage() bool {
	if d.at != d.first {
		return false
	}
	only := true
	_ = d.walk(func(at uint64, page bool) bool { // hasBrokenLink finds a damaged link
		only = !page || at == d.at
		return only
	})
	return only
}

// slicesAsPages returns the number of slices that Options.Page can choose, or 0.
func (f *file) slicesAsPages() int {
	if s := f.common.volume(); s.readable {
		return int(s.slices)
	}
	return 0
}

// notices tells of the slices that are not read. page is Options.Page.
func (s volume) notices(page int) (notices notice.List) {
	switch {
	case s.slices > 1 && !s.readable:
		notices.Add(notice.Frames.Of("stack of %d slices: only the first was read; the others are missing or stored in an unsupported way", s.slices).
			Advise("save them as pages with ImageJ or tifffile"))
	case s.slices > 1 && page == 0:
		notices.Add(notice.Frames.Of("stack of %d slices: only the first was read", s.slices).Use("page", "{} chooses others"))
	}
	return notices
}
