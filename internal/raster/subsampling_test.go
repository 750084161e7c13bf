package raster

import (
	"testing"

	"halorun/internal/codec/jpeg"
	"halorun/internal/metadata"
)

func TestSubsamplingKeepsTheTables(t *testing.T) {
	input := jpeg.FinenessOf(40)
	input.Sampling = metadata.Sampling422
	for quality, want := range map[int]metadata.Fineness{80: jpeg.FinenessOf(80), KeepQuality: input} {
		for text, sampling := range map[string]metadata.Sampling{Subsampling444: metadata.Sampling444, Subsampling420: metadata.Sampling420} {
			want.Sampling = sampling
			if _, got := JPEGQuality((Output{Format: "jpeg", Quality: quality, Subsampling: text, Fineness: &input})); *got != want {
				t.Errorf("quality %d, %s: %v", quality, text, got)
			}
		}
	}
}
