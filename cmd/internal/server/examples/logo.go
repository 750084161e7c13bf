package examples

import (
	"encoding/base64"
	"image"
	"image/color"
)

// logo returns a white ring around a disc, for operation overlay.
func logo() string {
	const radius = 60
	m := image.NewNRGBA(image.Rect(0, 0, 2*radius, 2*radius))
	for y := range 2 * radius {
		for x := range 2 * radius {
			dx, dy := x-radius, y-radius
			if d := dx*dx + dy*dy; d < radius*radius && (d > 44*44 || d < 28*28) {
				m.Set(x, y, color.White)
			}
		}
	}
	file, err := encoded(m)
	if err != nil {
		panic(err) // a buffer accepts everything
	}
	return base64.RawURLEncoding.EncodeToString(file)
}
