package tiff

import (
	"io"
	"strings"

	"halorun/internal/codec/metadata"
)

// Planes returns where the pages lie, as ImageJ, OME-XML or tifffile describe them. If leading is not 0,
// it describes only that many pages.
func Planes(src *io.SectionReader, leading int) (metadata.Planes, error) {
	count, err := Pages(src, src.Size())
	if err != nil {
		return metadata.Planes{}, err
	}
	s, stored := readStackSource(src), make([]int, count)
	for i := range stored {
		stored[i] = i
		if len(s.pages) == count {
			stored[i] = s.pages[i].number
		}
	}
	if leading > 0 {
		stored = stored[:min(leading, count)]
	}
	p, err := metadata.ReadPlanes(s.description, stored, s.page(1).StoredBands)
	if err == nil && s.first != nil && s.first.has(tagImageJ) {
		p.Names = s.imageJNames(p.Channels())
		for _, name := range s.first.imageJColours() {
			hex, ok := strings.CutPrefix(name, "#")
			if !ok {
				hex = colourCodes[name]
			}
			p.Colours = append(p.Colours, strings.ToUpper(hex))
		}
	}
	return p, err
}
