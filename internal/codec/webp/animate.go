package webp

import (
	"fmt"
	"image"
)

// animate draws all frames up to the one that is read. It rounds as libwebp does.
func (m *Image) animate() (func(dst []byte, y int), error) {
	canvas := image.NewNRGBA(image.Rect(0, 0, m.Width, m.Height))
	cleared := canvas.Rect // where pixels are certainly transparent
	for i, f := range m.frames {
		p, err := m.decode(f)
		if err != nil {
			return nil, fmt.Errorf("frame %d: %w", i+1, err)
		}
		part := image.Rect(f.x, f.y, f.x+f.width, f.y+f.height)
		row := make([]byte, 4*f.width)
		for y := range f.height {
			p.row(row, y, 4)
			dst := canvas.Pix[canvas.PixOffset(f.x, f.y+y):][:len(row)]
			if f.replace || part.In(cleared) || !f.transparent {
				copy(dst, row)
				continue
			}
			for x := range f.width {
				to, from := (*[4]byte)(dst[4*x:]), (*[4]byte)(row[4*x:])
				if (image.Point{X: f.x + x, Y: f.y + y}).In(cleared) {
					*to = *from
				} else {
					blend(to, from)
				}
			}
		}
		if i == len(m.frames)-1 {
			break
		}
		if !f.clear {
			cleared = image.Rectangle{}
			continue
		}
		for y := range f.height {
			clear(canvas.Pix[canvas.PixOffset(f.x, f.y+y):][:len(row)])
		}
		if cleared != canvas.Rect {
			cleared = part
		}
	}
	return m.convert(&decodedImage{width: m.Width, height: m.Height, rgba: canvas}), nil
}

// blend puts a pixel in front of another.
func blend(to, from *[4]byte) {
	front := uint32(from[3])
	switch front {
	case 0:
		return
	case 255:
		*to = *from
		return
	}
	back := uint32(to[3]) * (256 - front) >> 8
	scale := uint32(1<<24) / (front + back)
	for i := range 3 {
		to[i] = byte((uint32(from[i])*front + uint32(to[i])*back) * scale >> 24)
	}
	to[3] = byte(front + back)
}
