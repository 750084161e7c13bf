package tiff

import (
	"math"

	grid "halorun/internal/codec/pyramid"
	"halorun/internal/metadata"
)

// Strips is the PageWriter of an image in strips. A chunk is a segment, or many strips if these are plain rows.
type Strips struct {
	encoder  *Encoder
	perStrip int // rows
	layout   grid.Layout
	alpha    bool // the last band is alpha, even if the bands are apart
	// Reordered says that the file passes through Reorder.
	Reordered bool
}

// plainChunkBytes is about the size of a chunk of plain rows.
const plainChunkBytes = 1 << 20

// NewStrips returns the container, or an error if the image cannot be written.
func NewStrips(o Output) (*Strips, error) {
	if err := o.Check(); err != nil {
		return nil, err
	}
	s := &Strips{perStrip: min(o.stored().segmentRows(), o.Height), alpha: o.stored().Alpha}
	chunk, pieces := grid.Size{Width: o.Width, Height: s.perStrip}, 1
	if o.BandPages {
		pieces, o.Channels, o.Alpha = o.Channels, 1, false
	}
	s.encoder = newStripEncoder(o)
	if s.plain() && !o.BandPages {
		s.perStrip, chunk.Height = o.plainStripRows(), min(max(1, plainChunkBytes/s.encoder.rowBytes), o.Height)
	}
	s.layout = grid.Layout{Levels: []grid.Size{{Width: o.Width, Height: o.Height}}, Chunk: chunk, Pieces: pieces}
	return s, nil
}

// plain reports whether the file has the rows as they are, without anything between them.
func (s *Strips) plain() bool {
	return compressionNumbers[s.encoder.out.Compression] == compressNone && !s.encoder.out.HasMask()
}

// Layout implements pyramid.Container.
func (s *Strips) Layout() grid.Layout { return s.layout }

// Encode implements pyramid.Container.
func (s *Strips) Encode(dst []byte, sizes []uint32, b grid.Chunk, rows [][]byte) (_ []byte, err error) {
	if len(sizes) > 1 {
		return s.encodeBands(dst, sizes, rows)
	}
	start := len(dst)
	if s.plain() {
		dst, err = s.encoder.encodeStrip(dst, rows)
	} else {
		dst, err = s.encoder.Encode(dst, b.Row*s.perStrip, rows)
	}
	sizes[0] = uint32(len(dst) - start)
	return dst, err
}

func (s *Strips) omeForm() metadata.OMEForm {
	o := s.encoder.out
	return metadata.OMEForm{Width: o.Width, Height: o.Height, Bands: o.Channels * s.layout.Pieces, Type: o.Type, Alpha: s.alpha, BandPages: o.BandPages}
}

func (s *Strips) mayNeedBig() bool {
	return !s.plain() && int64(s.encoder.Segments())*int64(s.encoder.Bound()+1) > math.MaxUint32
}

func (s *Strips) directories(m metadata.Metadata, big bool) [][]*node {
	o := s.encoder.out
	o.Meta = m
	if o.BandPages {
		o.Meta.ICC = nil // it is for RGB
	}
	all := [][]*node{{o.directory(big)}}
	for band := 1; band < s.layout.Pieces; band++ {
		o.Meta = ofFurtherBand(m, band)
		all = append(all, []*node{o.directory(big)})
	}
	if o.HasMask() {
		all = append(all, []*node{maskDirectory(o.Width, o.Height, 0, compressNone)})
	}
	for _, levels := range all {
		levels[0].put(tagRowsPerStrip, typeLong, s.perStrip)
	}
	return all
}

func (s *Strips) tables(pieces []uint32, at int64, big bool) [][]metadata.Tag {
	o := s.encoder.out
	if o.BandPages {
		return s.bandTables(pieces, at, big)
	}
	strips := (o.Height-1)/s.perStrip + 1
	all := make([][]metadata.Tag, 1+min(1, o.maskBytes(1)))
	for i := range all {
		all[i] = []metadata.Tag{emptyTable(tagStripOffsets, strips, big), emptyTable(tagStripByteCounts, strips, big)}
	}
	for i := range strips {
		rows := min(s.perStrip, o.Height-i*s.perStrip)
		sizes := [2]int64{int64(rows) * int64(s.encoder.rowBytes), int64(o.maskBytes(rows))}
		if !s.plain() {
			sizes[0] = int64(pieces[i]) - sizes[1]
		}
		for j, tags := range all {
			putTable(tags[0].Data, big, i, at)
			putTable(tags[1].Data, big, i, sizes[j])
			at += sizes[j]
		}
	}
	return all
}
