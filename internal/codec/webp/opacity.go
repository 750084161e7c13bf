package webp

import (
	"bytes"
	"fmt"
	"io"
)

// How alpha is predicted from its neighbours.
const (
	predictLeft     = 1
	predictAbove    = 2
	predictGradient = 3
)

// opacity decodes the alpha of a lossy image, one byte a pixel.
func (m *Image) opacity(f frame) ([]byte, error) {
	r := m.data(f.opacity)
	how, err := r.ReadByte()
	if err != nil {
		return nil, err
	}
	a := make([]byte, f.width*f.height)
	switch compression := how & 3; compression {
	case 0:
		if _, err := io.ReadFull(r, a); err != nil {
			return nil, err
		}
	case 1:
		// Alpha is the green of a lossless image without its header.
		size := uint32(f.width-1) | uint32(f.height-1)<<14
		head := []byte{0x2f, byte(size), byte(size >> 8), byte(size >> 16), byte(size >> 24)}
		p, err := lossless(io.MultiReader(bytes.NewReader(head), r), f)
		if err != nil {
			return nil, err
		}
		for i := range a {
			a[i] = p.Pix[4*i+1]
		}
	default:
		return nil, fmt.Errorf("unknown compression %d", compression)
	}
	unpredict(a, f.width, int(how>>2&3))
	return a, nil
}

// unpredict adds to each sample what was predicted from its neighbours.
func unpredict(a []byte, width, how int) {
	if how == 0 {
		return
	}
	for i := 1; i < min(width, len(a)); i++ {
		a[i] += a[i-1]
	}
	for at := width; at < len(a); at += width {
		row, above := a[at:at+width], a[at-width:at]
		row[0] += above[0]
		for x := 1; x < width; x++ {
			switch how {
			case predictLeft:
				row[x] += row[x-1]
			case predictAbove:
				row[x] += above[x]
			case predictGradient:
				row[x] += byte(max(0, min(255, int(row[x-1])+int(above[x])-int(above[x-1]))))
			}
		}
	}
}
