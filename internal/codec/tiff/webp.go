package tiff

import (
	"bytes"
	"fmt"

	"halorun/internal/codec/webp"
)

// unpackWebP decodes the first rows of a strip or tile that is a WebP. The whole block has size bytes.
func (u *unpacker) unpackWebP(dst, packed []byte, size int) error {
	m, err := webp.Parse(bytes.NewReader(packed), int64(len(packed)), 1, u.inBlock == 4)
	if err != nil {
		return err
	}
	rowBytes := u.blockW * u.inBlock
	if m.Width != u.blockW || m.Height*rowBytes < size {
		return fmt.Errorf("its WebP has %d×%d pixels, not %d×%d", m.Width, m.Height, u.blockW, size/rowBytes)
	}
	row, err := m.Rows()
	if err != nil {
		return err
	}
	for y := 0; len(dst) >= rowBytes; y++ {
		row(dst[:rowBytes], y)
		if m.Channels < u.inBlock { // it is opaque, from the last pixel on
			for x := u.blockW - 1; x >= 0; x-- {
				p := dst[4*x:][:4]
				copy(p, dst[3*x:][:3])
				p[3] = 255
			}
		}
		dst = dst[rowBytes:]
	}
	return nil
}
