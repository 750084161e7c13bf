package raster

import (
	"testing"

	"halorun/internal/codec/jpeg"
)

func TestSubsamplingKeepsTheTables(t *testing.T) {
	input := jpeg.FinenessOf(40)
	input.Sampling = jpeg.Sampling422
	for quality, want := range map[int]jpeg.Fineness{80: jpeg.FinenessOf(80), KeepQuality: input} {
		for text, sampling := range map[string]jpeg.Sampling{Subsampling444: jpeg.Sampling444, Subsampling420: jpeg.Sampling420} {
			want.Sampling = sampling
			if _, got := (Output{Format: "jpeg", Quality: quality, Subsampling: text, Fineness: &input}).JPEG(); *got != want {
				t.Errorf("quality %d, %s: %v", quality, text, got)
			}
		}
	}
}
