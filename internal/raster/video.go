package raster

import (
	"context"
	"slices"

	"halorun/internal/metadata"
	"halorun/internal/notice"
	"halorun/internal/storage"
	"halorun/internal/worker"
)

// Video is what a format declares whose planes become frames. Ranks encode segments of frames
// separately, and the format's OutputKind.Join joins them.
type Video interface {
	// Describe describes the result to its encoder. The notices say what it does not keep.
	Describe(Output) (worker.Video, notice.List)
	// Check returns an error if this host cannot encode the result. The notices say what becomes of
	// the other streams of INPUT.
	Check(ctx context.Context, o Output, input storage.File) (notice.List, error)
}

// IsVideo reports whether the format is that of a video.
func (o Output) IsVideo() bool { return o.Writes().Video != nil }

// Segments returns cascade.Planes.Segments. They depend only on the number of frames, and checkpoints rely on them.
func (o Output) Segments() (bounds []int) {
	const usualFrames, usualRanks = 250, 8 // x264 has a key frame after so many anyway
	if !o.IsVideo() {
		return nil
	}
	frames := 1
	if o.Stack != nil {
		frames = o.Stack.Count
	}
	count := (frames + usualFrames - 1) / usualFrames
	if count > usualRanks { // so that 2, 4 and 8 ranks get equal shares
		count -= count % usualRanks
	}
	for i := range count + 1 {
		bounds = append(bounds, i*frames/count)
	}
	return bounds
}

// InTurns reports whether the planes of a stack are not computed one after the other.
func (o Output) InTurns() bool { return o.Stack != nil && o.Stack.Turns }

// carryVideo sets OnInput and HasSound, and returns m without what the encoder takes from a video.
func (o *Output) carryVideo(in Info, m metadata.Metadata, p metadata.Placement) metadata.Metadata {
	if !o.IsVideo() {
		return m
	}
	o.OnInput = p
	if in.T.Video() == nil {
		return m
	}

	m.EXIF = nil // it has only the times
	if o.Stacked {
		isSound := func(p metadata.Part) bool { return p.Name == "the sound" }
		o.HasSound = slices.ContainsFunc(m.Rest, isSound)
		m.Rest = slices.DeleteFunc(slices.Clone(m.Rest), isSound)
	}
	return m
}

// CheckEncoder calls Video.Check if the result is a video.
func (o Output) CheckEncoder(ctx context.Context, input storage.File) (notice.List, error) {
	if !o.IsVideo() {
		return nil, nil
	}
	return o.Writes().Video.Check(ctx, o, input)
}
