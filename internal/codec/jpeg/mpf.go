package jpeg

import "encoding/binary"

const signatureMPF = "MPF\x00"

// countImages counts the images in an index of the Multi-Picture Format, except previews. The index
// is a TIFF directory.
func countImages(index []byte) (n int) {
	const tagEntries, preview = 0xb002, 1
	if len(index) < 8 {
		return 0
	}
	var order binary.ByteOrder = binary.BigEndian
	if index[0] == 'I' {
		order = binary.LittleEndian
	}
	from := func(offset []byte, skip int) []byte { return index[min(int(order.Uint32(offset))+skip, len(index)):] }
	for tags := from(index[4:], 2); len(tags) >= 12; tags = tags[12:] {
		if order.Uint16(tags) != tagEntries {
			continue
		}
		entries := from(tags[8:], 0)
		for i := range min(int(order.Uint32(tags[4:])), len(entries)) / 16 {
			if byte(order.Uint32(entries[16*i:])>>16) != preview {
				n++
			}
		}
		break
	}
	return n
}
