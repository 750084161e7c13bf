package raster

import (
	"cmp"
	"context"
	"io"
	"math"
	"slices"

	"halorun/internal/codec/metadata"
	"halorun/internal/codec/npy"
	"halorun/internal/codec/pyramid"
	"halorun/internal/notice"
	"halorun/internal/raster/cascade"
	"halorun/internal/scratch"
	"halorun/internal/worker"
	"halorun/kernels/dtype"
)

// The pieces of a video are the plain rows of its frames. So checkpoints keep them like those of any stack, and
// Join passes them to an encoder.
var _, _ = register(videoFormat("mp4", "MP4", 900)), register(videoFormat("mkv", "Matroska", 901))

func videoFormat(name, title string, order int) Format {
	kind := OutputKind{pieces: func(o Output) (pyramid.Container, error) { return frameRows(o), nil }, Join: encodeVideo}
	return Format{Name: name, Title: title, Extensions: []string{name}, order: order, kind: kind, Writes: Encoding{
		Code:  Code{Codec: "ffmpeg", Doc: "H.264 video with the times and the sound of INPUT, through PyAV or ffmpeg"},
		Types: unsignedTypes, Quality: true, MaxSide: 16384, Stacks: true, Video: true, usualQuality: photoWebP,
		stack: videoStack,
	}}
}

// frames is the container of a video's pieces. It puts nothing around them.
type frames struct{ npy.Plane }

func frameRows(o Output) frames {
	o.Axes = ""
	return frames{o.npyPlane()}
}

func (frames) Header([][]uint32) ([]byte, error)                 { return nil, nil }
func (frames) Frame(func(int) [][]uint32) (pyramid.Frame, error) { return pyramid.Frame{}, nil }

// videoStack implements Encoding.stack.
func videoStack(o Output, planes *cascade.Planes) error {
	s := o.Stack
	if len(s.Series) > 1 {
		return notice.Errorf("a video holds one series; choose it with option series=N")
	}
	if slices.ContainsFunc(s.Forms, func(f Output) bool { return frameRows(f) != frameRows(o) }) {
		return notice.Errorf("the frames of a video must have the same size, bands and type; choose some with option page=N-M")
	}
	for plane, at := range s.Places() {
		if s.Series != nil && at.T+at.Z+at.C != plane {
			return notice.Errorf("the frames of a video lie along one axis, and this stack has several; " +
				"reduce z with option project=max, and choose channels with option bands")
		}
	}
	planes.File = frameRows(o)
	return nil
}

// carryVideo sets OnInput, and returns m without what the encoder takes from a video.
func (o *Output) carryVideo(in Info, m metadata.Metadata, p metadata.Placement) metadata.Metadata {
	if !o.writes().Video {
		return m
	}
	o.OnInput = p
	if in.T.Video() == nil {
		return m
	}

	m.EXIF = nil // it has only the times
	if o.Stacked {
		m.Rest = slices.DeleteFunc(slices.Clone(m.Rest), func(p metadata.Part) bool { return p.Name == "the sound" })
	}
	return m
}

// video describes the result to its encoder. The notices say what it does not keep.
func (o Output) video() (v worker.Video, notices notice.List) {
	const rate = 25                     // frames a second
	const shortest, longest = 0.001, 60 // seconds between the frames of a stack
	v = worker.Video{Python: o.Python, Format: o.Format, Width: o.Width, Height: o.Height, Grey: o.Channels == 1, Deep: o.Type == dtype.Uint16}
	v.Quality = o.Quality
	if o.Quality == KeepQuality {
		v.Quality = photoWebP
	}

	count, t := 1, metadata.Axis{}
	if o.Stack != nil {
		count = o.Stack.Count
	}
	if count > 1 && o.Stack.Series != nil {
		t = o.Stack.Series[0].T
		if delays := o.Stack.Series[0].Animation.Delays; len(delays) > 0 && slices.Min(delays) != slices.Max(delays) {
			notices.AddDropped("the last frame's delay dropped: the video keeps only the time at which each frame begins")
		}
	}
	v.Times = t.Seconds()
	plays := len(v.Times) == count
	if from := t.Video(); from != nil && plays {
		v.Source, v.Colours = from.Path, from.Colours
		if p := o.OnInput; from.Aspect != 1 {
			v.Aspect = math.Hypot(p[0]*from.Aspect, p[3]) / math.Hypot(p[1]*from.Aspect, p[4])
		}
	}
	for i := 1; i < count && plays && v.Source == ""; i++ {
		step := v.Times[i] - v.Times[i-1]
		plays = step >= shortest && step <= longest
	}
	if !plays {
		notices.Addf("the video has %d frames a second, since INPUT states no times from 1 ms to 1 min apart", rate)
		v.Times = metadata.Axis{Size: count, Step: 1.0 / rate, Unit: "s"}.Seconds()
	}

	if v.Deep {
		notices.Add(notice.Of("16 bits reduced to 10, which not every player shows").Use("depth=8", "{} suits all"))
	}
	if v.IsOdd() {
		notices.Add(notice.Of("the video is 4:4:4, which not every player shows, since %d×%d has an odd side", o.Width, o.Height).
			Advise("even sides give 4:2:0"))
	}
	return v, notices
}

// CheckEncoder returns an error if the result is a video that this host cannot encode. The notices say what
// becomes of the other streams of INPUT.
func (o Output) CheckEncoder(ctx context.Context) (notice.List, error) {
	if !o.writes().Video {
		return nil, nil
	}
	v, _ := o.video()
	notices, err := v.Check(ctx)
	return notice.Quoted(notices...), err
}

// encodeVideo implements OutputKind.Join. The encoder needs a file in which it can seek.
func encodeVideo(ctx context.Context, o Output, file *scratch.File, collect func(io.WriterAt) error, write func([]byte) error) error {
	v, _ := o.video()
	if err := v.Encode(ctx, file.Descriptor(), collect); err != nil {
		return err
	}
	buffer := make([]byte, storedBytes)
	for {
		n, err := file.Descriptor().Read(buffer)
		if err == io.EOF {
			return nil
		}
		if err = cmp.Or(err, write(buffer[:n])); err != nil {
			return err
		}
	}
}
