package view

import (
	"fmt"
	"slices"
	"testing"
)

func BenchmarkTranspose(b *testing.B) {
	for _, channels := range []int{1, 3} {
		b.Run(fmt.Sprint(channels), func(b *testing.B) {
			const width, height = 8000, 512
			s := &turned{rotation: &rotation{orientation: 6, width: width, height: height, channels: channels}}
			strip, group := make([]byte, width*height*channels), make([]byte, 16*width*channels)
			b.SetBytes(int64(len(strip)))
			for range b.N {
				for y := 0; y < height; y += 16 {
					s.transpose(strip, slices.Collect(slices.Chunk(group, s.width*s.channels)), height, y)
				}
			}
		})
	}
}
