package raster

// pixels is a decoded image.
type pixels struct {
	width, height, channels int
	data                    []byte
}

func newPixels(width, height, channels int) *pixels {
	return &pixels{width, height, channels, make([]byte, width*height*channels)}
}

func (p *pixels) row(y int) []byte {
	n := p.width * p.channels
	return p.data[y*n : (y+1)*n]
}
