package tiff

import (
	"bytes"

	"halorun/internal/codec/metadata"
)

// picture returns what is known about the bands of a page once its colours are grey or RGB.
func (d directory) picture() metadata.Picture {
	l := d.layout() // d is a copy, since this notes damage
	k := metadata.Stored(min(max(l.samples, 1), 1<<16))
	switch l.photometric {
	case blackIsZero, colourRGB, colourYCbCr:
		return k
	case whiteIsZero:
		return k.Computed(metadata.Maps, len(k.Bands))
	}
	return k.Computed(metadata.Mixes, len(k.Bands))
}

// planeDescription returns what ImageJ or OME-XML say about a page, or nil if its own description is to
// be used. They describe all pages in the first directory. It also sets a missing resolution of m.
func (p *pyramid) planeDescription(m *metadata.Metadata, notices *[]string) []byte {
	d := p.levels[0]
	own := d.text(tagDescription, headBytes)
	first, err := d.directoryAt(d.first)
	if err != nil || d.known != 0 || len(own) > 0 && !metadata.DescribesStack(own) || !metadata.DescribesStack(first.text(tagDescription, headBytes)) {
		return nil
	}
	index := int(p.slice)
	_ = d.walk(func(at uint64, _ bool) bool { // the links up to d were read before
		if at != d.at {
			index++
		}
		return at != d.at
	})
	all := first.text(tagDescription, maxStackDescription)
	text := m.Picture.OfPlane(all, index)
	switch {
	case text == nil && len(own) == 0 && len(all) == maxStackDescription:
		*notices = append(*notices, "description of the stack dropped: "+errLarge.Error())
		return nil
	case text == nil, bytes.Equal(text, d.text(tagDescription, int64(len(text))+1)):
		return nil
	case m.Resolution == nil && d.pixels() == first.pixels():
		m.Resolution = first.resolution()
	}
	m.Picture.Corrected = true
	return text
}

// maxStackDescription is enough for OME-XML of about 30,000 planes.
const maxStackDescription = 8 << 20
