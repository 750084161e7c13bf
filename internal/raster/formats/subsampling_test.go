package formats

import (
	"testing"

	"halorun/internal/codec/jpeg"
	"halorun/internal/metadata"
	"halorun/internal/raster"
)

func TestSubsamplingKeepsTheTables(t *testing.T) {
	input := jpeg.FinenessOf(40)
	input.Sampling = metadata.Sampling422
	for quality, want := range map[int]metadata.Fineness{80: jpeg.FinenessOf(80), raster.KeepQuality: input} {
		for text, sampling := range map[string]metadata.Sampling{raster.Subsampling444: metadata.Sampling444, raster.Subsampling420: metadata.Sampling420} {
			want.Sampling = sampling
			if _, got := JPEGQuality((raster.Output{Format: "jpeg", Quality: quality, Subsampling: text, Fineness: &input})); *got != want {
				t.Errorf("quality %d, %s: %v", quality, text, got)
			}
		}
	}
}
