package heif

import "encoding/binary"

// anyLevel is the AV1 level that sets no limits.
const anyLevel = 31

// isDraft reports whether an AV1 level is one from 7.0 to 8.3. AV1 does not define them, but encoders
// choose them for images above 35.6 megapixels.
func isDraft(level byte) bool { return level >= 20 && level < 28 }

// HasDraftLevel reports whether an AV1 stream declares a draft level. libaom 3.6.0 then also exceeds
// the largest size of a tile, so that Prepare cannot repair its streams.
func (m *Image) HasDraftLevel() bool {
	for _, it := range m.items.all {
		if b := it.trait("av1C"); len(b) > 1 && isDraft(b[1]&31) {
			return true
		}
	}
	return false
}

// replaceDraftLevels changes them to anyLevel in the bytes of a file. The decoder refuses a draft level
// even if the stream is otherwise valid, as those of SVT-AV1 are.
func (t *items) replaceDraftLevels(file []byte) {
	for _, it := range t.all {
		if it.kind != "av01" || it.inside || len(it.parts) == 0 || it.parts[0].at >= uint64(len(file)) {
			continue
		}
		h := sequenceHeader(file[it.parts[0].at:])
		if len(h) < 4 {
			continue
		}
		// AV1 5.5.1: the level follows 5 bits in a reduced header, and 24 in a full one without timing.
		switch reduced, timed := h[0]&8 != 0, h[0]&4 != 0; {
		case reduced && isDraft(h[0]&7<<2|h[1]>>6):
			h[0] |= anyLevel >> 2
			h[1] |= anyLevel & 3 << 6
		case !reduced && !timed && isDraft(h[3]>>3):
			h[3] |= anyLevel << 3
		}
	}
}

// sequenceHeader returns the sequence header with which an AV1 stream begins, or nil.
func sequenceHeader(stream []byte) []byte {
	// AV1 5.3.2: the first bytes of these units, if their size follows.
	const delimiter, header = 2<<3 | 2, 1<<3 | 2
	if len(stream) > 2 && stream[0] == delimiter {
		stream = stream[2:]
	}
	if len(stream) == 0 || stream[0] != header {
		return nil
	}
	size, n := binary.Uvarint(stream[1:])
	if n <= 0 || size > uint64(len(stream)-1-n) {
		return nil
	}
	return stream[1+n:][:size]
}
