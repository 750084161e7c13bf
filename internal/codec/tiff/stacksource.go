package tiff

import (
	"bytes"
	"encoding/binary"
	"io"
	"slices"
	"strings"
	"unicode/utf16"

	"halorun/internal/metadata"
)

// stackSource is what a Framer takes from the source TIFF: its description and ImageJ's tags.
type stackSource struct {
	first       *directory // nil unless the file is a TIFF
	description []byte
	pages       []sourcePage // only one if the pages are slices
}

type sourcePage struct {
	at     uint64
	number int // among all directories
}

// readStackSource ignores errors: the pages were read before, and other formats have no axes.
func readStackSource(src *io.SectionReader) (s stackSource) {
	if src == nil {
		return s
	}
	f, err := openFile(src, src.Size())
	if err != nil {
		return s
	}
	if s.first, err = f.directoryAt(f.first); err != nil {
		return s
	}
	s.description = s.first.text(tagDescription, maxStackDescription)
	number := 0
	_ = f.walk(func(at uint64, page bool) bool {
		if page {
			s.pages = append(s.pages, sourcePage{at, number})
		}
		number++
		return true
	})
	return s
}

// page describes a page, from 1.
func (s stackSource) page(number int) metadata.StackPage {
	p, d := metadata.StackPage{Stored: number - 1}, s.first
	if number <= len(s.pages) {
		p.Stored = s.pages[number-1].number
		d, _ = d.directoryAt(s.pages[number-1].at)
	}
	if d != nil {
		p.StoredBands = d.image().StoredBands
	}
	return p
}

func (s stackSource) isImageJ() bool { return bytes.HasPrefix(s.description, []byte("ImageJ=")) }

// imageJGroups yields the items in ImageJ's own tags by their type, such as the pages' labels and the channels'
// colours. The header has a magic number, and then a type and a count for each group of items.
func (s stackSource) imageJGroups(yield func(kind string, items [][]byte) bool) {
	if s.first == nil || !s.isImageJ() {
		return
	}
	d := s.first
	all, err := d.bytes(d.entries[tagImageJ], 64<<20)
	var items [][]byte
	for _, size := range d.list(tagImageJCounts, maxDirectories) {
		if err != nil || size > uint64(len(all)) {
			return
		}
		items, all = append(items, all[:size]), all[size:]
	}
	if len(items) == 0 || len(items[0]) < 4 || d.order.Uint32(items[0]) != 0x494a494a {
		return
	}
	groups, items := items[0][4:], items[1:]
	for ; len(groups) >= 8 && int(d.order.Uint32(groups[4:])) <= len(items); groups = groups[8:] {
		kind, count := d.order.Uint32(groups), d.order.Uint32(groups[4:])
		if !yield(string(binary.BigEndian.AppendUint32(nil, kind)), items[:count]) {
			return
		}
		items = items[count:]
	}
}

// imageJNames returns the label of each channel whose pages all have the same one.
func (s stackSource) imageJNames(channels int) []string {
	names := make([]string, channels)
	for kind, items := range s.imageJGroups {
		for c := 0; kind == "labl" && c < min(channels, len(items)); c++ {
			label := items[c]
			for i := c; i < len(items); i += channels {
				if !bytes.Equal(items[i], label) {
					label = nil
				}
			}
			text := make([]uint16, len(label)/2)
			for i := range text {
				text[i] = s.first.order.Uint16(label[2*i:])
			}
			names[c], _, _ = strings.Cut(string(utf16.Decode(text)), "\n")
		}
	}
	return names
}

// imageJTags returns ImageJ's own tags with the items that still hold for the output. stored has
// the source page, from 1, of each output page. If the source's channels have become bands
// (changes.Banded), channels has the source channel, from 0, of each band.
func (s stackSource) imageJTags(stored, channels []int, changes metadata.Changes) []metadata.Tag {
	d, le, header := s.first, binary.LittleEndian, []byte("JIJI")
	var sizes, data []byte
	for kind, items := range s.imageJGroups {
		kept, numberBytes := imageJItems(kind, items, stored, changes)
		if changes.Banded && kept != nil {
			kept = ofChannels(kind, items, stored, channels)
		}
		if len(kept) > 0 {
			header = le.AppendUint32(le.AppendUint32(header, binary.BigEndian.Uint32([]byte(kind))), uint32(len(kept)))
		}
		for _, item := range kept {
			sizes, data = le.AppendUint32(sizes, uint32(len(item))), append(data, item...)
			if d.order != le {
				reverseNumbers(data[len(data)-len(item):], numberBytes)
			}
		}
	}
	if len(data) == 0 {
		return nil
	}
	sizes, data = append(le.AppendUint32(nil, uint32(len(header))), sizes...), append(header, data...)
	return []metadata.Tag{
		{Number: tagImageJCounts, Type: typeLong, Count: uint64(len(sizes) / 4), Data: sizes},
		{Number: tagImageJ, Type: typeByte, Count: uint64(len(data)), Data: data},
	}
}

// imageJItems returns the items of a type that hold for the stack, and the size of the numbers in them.
//
// ImageJ's types are labl (labels of pages), info and prop (texts), rang (display ranges), luts
// (lookup tables), roi (a region) and over (overlays).
func imageJItems(kind string, items [][]byte, stored []int, s metadata.Changes) (kept [][]byte, numberBytes int) {
	switch {
	case kind == "labl":
		for _, page := range stored {
			if page <= len(items) {
				kept = append(kept, items[page-1])
			}
		}
		return kept, 2
	case kind == "info", kind == "prop":
		return items, 2
	case kind == "rang" && !s.Revalued:
		return items, 8
	case kind == "luts", (kind == "roi " || kind == "over") && !s.Moved && !s.Projected:
		return items, 1
	}
	return nil, 1
}

// ofChannels returns the items of a type for some channels. stored has the page of the first channel of each plane.
func ofChannels(kind string, items [][]byte, stored, channels []int) (kept [][]byte) {
	const rangeBytes = 16
	pick := func(items [][]byte) (picked [][]byte) {
		for _, c := range channels {
			if c >= len(items) {
				return nil
			}
			picked = append(picked, items[c])
		}
		return picked
	}
	switch kind {
	case "labl":
		for _, page := range stored {
			kept = append(kept, pick(items[min(page-1, len(items)):])...)
		}
	case "luts":
		kept = pick(items)
	case "rang":
		if ranges := pick(slices.Collect(slices.Chunk(slices.Concat(items...), rangeBytes))); ranges != nil {
			kept = [][]byte{slices.Concat(ranges...)}
		}
	default:
		kept = items
	}
	return kept
}
