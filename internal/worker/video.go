package worker

import (
	"fmt"
	"math"
	"sort"

	"halorun/internal/shared"
	"halorun/kernels"
)

// Video describes frames that PyAV, or else the program ffmpeg, encodes as H.264.
type Video struct {
	Format        string // mp4 or mkv
	Width, Height int
	Grey, Deep    bool // otherwise RGB, and 8 bits
	Quality       int  // 1 to 100
	// Times has the seconds of each frame, in ascending order.
	Times []float64 `json:"-"`
	// Source is the video on whose clock they lie, and whose sound is copied. It may be "".
	Source  string
	End     float64   // the time on that clock at which the chosen range ends; 0 is the end of Source
	Colours [3]string // of Source, as in metadata.Video
	Aspect  float64   // a pixel's width divided by its height; 0 states none
	Flaws   string    // of Source, as in metadata.Video
}

// ticks is the number of units of a time stamp in a second; all usual rates divide it.
const ticks = 360_000

// SetRate gives the frames even times. It clears Source and End if the sound would be out of step.
func (v *Video) SetRate(frames int, rate float64) {
	const unnoticed = 0.045 // seconds between picture and sound
	even := make([]float64, frames)
	for i := range even {
		even[i] = float64(i) / rate
		if v.Source != "" && math.Abs(v.Times[i]-v.Times[0]-even[i]) > unnoticed {
			v.Source, v.End = "", 0
		}
	}
	if v.Source != "" {
		for i := range even {
			even[i] += v.Times[0]
		}
	}
	v.Times = even
}

// IsOdd reports whether the width or the height is odd, which rules out 4:2:0.
func (v Video) IsOdd() bool { return v.Width%2+v.Height%2 > 0 }

// pixelFormat describes raw frames, by FFmpeg's name and by the tag in IVF.
type pixelFormat struct {
	name, tag string
	bytes     int
}

func (v Video) pixels() pixelFormat {
	switch {
	case v.Grey && v.Deep:
		return pixelFormat{"gray16le", "Y1\x00\x10", 2}
	case v.Grey:
		return pixelFormat{"gray", "Y800", 1}
	case v.Deep:
		return pixelFormat{"rgb48le", "RGB0", 6}
	}
	return pixelFormat{"rgb24", "RGB\x18", 3}
}

// FrameBytes returns the size of a raw frame.
func (v Video) FrameBytes() int { return v.Width * v.Height * v.pixels().bytes }

// videoOrder is what an encoder is told. With Stamps it encodes a segment, and otherwise it joins all.
// Without a Video, it says whether it can open Shared.
type videoOrder struct {
	Video
	First, Last, Step float64 // the times of the first and the last frame, and the mean step
	Raw, Pixels       string  // the formats of the frames that it gets, and of those in the file
	Scale, Matrix     string  // for the filter between them; encoder.py prefers the matrix of Source
	CRF, Parameters   string  // of x264

	Shared shared.File
	Frame  *shared.Place // of each frame in turn; nil if they follow the order

	Stamps      []int64 // of the frames, in ticks since the first one of the video
	Target      string  // the path of the joined file; "" asks only for notices
	SourceBytes int64   // 0 if FFmpeg opens Source itself
}

func (v Video) order() videoOrder {
	const tallestSD = 576 // players that ignore the stated matrix go by the height
	last := len(v.Times) - 1
	o := videoOrder{
		Video: v, Shared: shared.Describe(), First: v.Times[0], Last: v.Times[last], Step: 1.0 / 25,
		Raw: v.pixels().name, Pixels: "yuv420p", Matrix: "smpte170m", CRF: fmt.Sprint(float64(510-4*v.Quality) / 10),
		// These make the bytes the same on any processor, and the headers the same for all segments.
		Scale:      "out_range=tv:flags=bilinear+accurate_rnd+bitexact:out_color_matrix=",
		Parameters: "threads=1:cpu-independent=1:stitchable=1:keyint=500",
	}
	if o.Last > o.First {
		o.Step = (o.Last - o.First) / float64(last)
	}
	if v.IsOdd() {
		o.Pixels = "yuv444p"
	}
	if v.Deep {
		o.Pixels += "10le"
	}
	if v.Height > tallestSD {
		o.Matrix = "bt709"
	}
	return o
}

// stamps returns the time stamps of some frames. A frame that repeats a time gets the next tick.
func (v Video) stamps(frames kernels.Rows) (all []int64) {
	for i := frames.Lo; i < frames.Hi; i++ {
		repeats := i - sort.SearchFloat64s(v.Times[:i], v.Times[i])
		all = append(all, int64(math.Round((v.Times[i]-v.Times[0])*ticks))+int64(repeats))
	}
	return all
}
