package jpeg

import "io"

// ParseAbbreviated parses a JPEG stream inside another format, such as a strip or tile of a TIFF.
// Tables that the stream lacks are taken from more, a separate stream of tables, which may be
// empty. The surrounding format determines the colours, and markers are ignored: if ycc is true,
// three components are YCbCr and become RGB. Otherwise the components are delivered unchanged, in
// Channels channels.
func ParseAbbreviated(src io.ReaderAt, size int64, more []byte, ycc bool) (*Image, error) {
	m := &Image{src: src, size: size, Depth: 8}
	m.tolerance.most = Incomplete
	if len(more) > 0 {
		if err := m.tables.read(more); err != nil {
			return nil, err
		}
	}
	if err := m.parse(); err != nil {
		return nil, err
	}
	m.Channels, m.colour = len(m.frame.comps), rawComponents
	switch {
	case ycc && m.Channels == 3:
		m.colour = yCbCr
	case m.Channels == 1:
		m.colour = grey
	case m.Channels == 3:
		m.colour = rgb
	}
	return m, nil
}

// RepeatChroma makes the image enlarge components of a lower resolution by repeating their samples,
// without interpolation. It must be called before all methods that read rows.
func (m *Image) RepeatChroma() { m.frame.repeat = true }
