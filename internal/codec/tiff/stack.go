package tiff

import (
	"bytes"

	"halorun/internal/metadata"
	"halorun/internal/notice"
)

// image returns what is known about the bands of a page once its colours are grey or RGB.
func (d directory) image() metadata.Derivation {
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
func (p *pyramid) planeDescription(m *metadata.Metadata, notices *notice.List) []byte {
	d := p.levels[0]
	own, describe := d.text(tagDescription, headBytes), p.describeStandalone
	if d.listed != nil {
		describe = d.listed.describe
	}
	switch {
	case d.listed != nil && d.listed.member:
	case len(own) > 0 && !metadata.DescribesStack(own), !d.common.stacked():
		return nil
	}
	switch text := describe(m.Derivation.StoredBands); {
	case text == nil && len(own) == 0 && len(d.common.description()) == maxStackDescription:
		notices.AddDropped("description of the stack dropped: %s", errLarge)
	case text != nil && !bytes.Equal(text, d.text(tagDescription, int64(len(text))+1)):
		if first, err := d.directoryAt(d.first); err == nil && m.Resolution == nil && d.pixels() == first.pixels() {
			m.Resolution = first.resolution()
		}
		m.Derivation.Corrected = true
		return text
	}
	return nil
}

// describeStandalone returns the description of a page that is parsed by itself.
func (p *pyramid) describeStandalone(bands int) []byte {
	d, index := p.levels[0], int(p.slice)
	_ = d.walk(func(at uint64, _ bool) bool { // the links up to d were read before
		if at != d.at {
			index++
		}
		return at != d.at
	})
	return metadata.Derivation{StoredBands: bands}.OfPlane(d.common.description(), index)
}

// maxStackDescription is enough for OME-XML with elements for about 250,000 planes. Its tree takes ten times as much.
const maxStackDescription = 64 << 20

// Notices returns a notice if the description is too large to be read.
func (s *Source) Notices() notice.List {
	if len(s.file.common.description()) < maxStackDescription {
		return nil
	}
	return notice.List{notice.Dropped.Of("the stack's axes dropped: its description is larger than the limit of %d MiB", maxStackDescription>>20)}
}
