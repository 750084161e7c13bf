package formats

import (
	"cmp"
	"context"
	"io"
	"math"
	"os"
	"slices"

	"golang.org/x/sync/errgroup"

	"halorun/internal/codec/pyramid"
	"halorun/internal/lazy"
	"halorun/internal/metadata"
	"halorun/internal/notice"
	"halorun/internal/raster"
	"halorun/internal/raster/cascade"
	"halorun/internal/scratch"
	"halorun/internal/storage"
	"halorun/internal/storage/local"
	"halorun/internal/worker"
	"halorun/kernels/dtype"
)

// A video is a sequence of segments. Ranks encode them separately, and the head joins them with the
// sound. Frames that wait for the rest of their segment are kept as plain rows.
var _, _ = raster.Register(videoFormat("mp4", "MP4", 900)), raster.Register(videoFormat("mkv", "Matroska", 901))

func videoFormat(name, title string, order int) raster.Format {
	kind := raster.OutputKind{Pieces: func(o raster.Output) (pyramid.Container, error) { return o.PlainRows(), nil }, Join: joinVideo}
	return raster.Format{Name: name, Title: title, Extensions: []string{name}, Order: order, Kind: kind, Writes: raster.Encoding{
		Code:  raster.Code{Codec: "ffmpeg", Doc: "H.264 video with the times and the sound of INPUT, through PyAV or ffmpeg"},
		Types: raster.UnsignedTypes, Quality: true, ForScreens: true, MaxSide: 16384, UsualQuality: raster.PhotoQuality,
		Video: h264{}, Stack: videoStack,
	}}
}

// videoStack implements Encoding.Stack.
func videoStack(o raster.Output, planes *cascade.Planes) error {
	s := o.Stack
	if len(s.Series) > 1 {
		return notice.Errorf("a video holds one series; choose it with option series=N")
	}
	if slices.ContainsFunc(s.Forms, func(f raster.Output) bool { return f.PlainRows() != o.PlainRows() }) {
		return notice.Errorf("the frames of a video must have the same size, bands and type; choose some with option page=N-M")
	}
	for plane, at := range s.Places() {
		if s.Series != nil && at.T+at.Z+at.C != plane {
			return notice.Errorf("the frames of a video lie along one axis, and this stack has several; " +
				"reduce z with option project=max, and choose channels with option bands")
		}
	}
	planes.File, planes.Segments = o.PlainRows(), o.Segments()
	return nil
}

// h264 implements raster.Video with PyAV or ffmpeg.
type h264 struct{}

func (h264) Describe(o raster.Output) (v worker.Video, notices notice.List) {
	const rate = 25                     // frames a second
	const shortest, longest = 0.001, 60 // seconds between the frames of a stack
	v = worker.Video{Format: o.Format, Width: o.Width, Height: o.Height, Grey: o.Channels == 1, Deep: o.Type == dtype.Uint16}
	v.Quality = o.Quality
	if o.Quality == raster.KeepQuality {
		v.Quality = raster.PhotoQuality
	}

	count, t := 1, metadata.Axis{}
	if o.Stack != nil {
		count = o.Stack.Count
	}
	if o.Stack != nil && o.Stack.Series != nil && (count > 1 || o.HasSound) {
		t = o.Stack.Series[0].T
		if delays := o.Stack.Series[0].Animation.Delays; o.Rate == 0 && len(delays) > 0 && slices.Min(delays) != slices.Max(delays) {
			notices.AddDropped("the last frame's delay dropped: the video keeps only the time at which each frame begins")
		}
	}
	v.Times = t.Seconds()
	plays := len(v.Times) == count
	if from := t.Video(); from != nil && plays {
		v.Source, v.End, v.Colours, v.Flaws = from.Path, from.End, from.Colours, from.Flaws
		if p := o.OnInput; from.Aspect != 1 {
			v.Aspect = math.Hypot(p[0]*from.Aspect, p[3]) / math.Hypot(p[1]*from.Aspect, p[4])
		}
	}
	for i := 1; i < count && plays && v.Source == ""; i++ {
		step := v.Times[i] - v.Times[i-1]
		plays = step >= shortest && step <= longest
	}
	if o.Rate > 0 {
		v.SetRate(count, o.Rate)
		if o.HasSound && v.Source == "" {
			notices.AddDropped("the sound dropped: it does not fit the frames at %.5g a second", o.Rate)
		}
	} else if !plays {
		notices.Add(notice.Of("the video has %d frames a second, since INPUT has no usable frame rate", rate).
			Use("fps=10", "{} sets another"))
		v.SetRate(count, rate)
	}

	if v.Deep {
		notices.Add(notice.Of("16 bits reduced to 10, which not every player shows").Use("depth=8", "{} suits all"))
	}
	if v.IsOdd() {
		notices.Add(notice.Of("the video is 4:4:4, which not every player shows, since %d×%d has an odd side", o.Width, o.Height).
			Advise("even sides give 4:2:0, as with resize:multiple=2"))
	}
	return v, notices
}

func (h264) Check(ctx context.Context, o raster.Output, input storage.File) (notice.List, error) {
	notices, err := joinSegments(ctx, o, input, nil, nil)
	return notice.Quoted(notices...), err
}

// joinSegments calls worker.Encoder.Join. input is the root file of INPUT, or zero.
func joinSegments(ctx context.Context, o raster.Output, input storage.File, segments io.Reader, file *os.File) ([]string, error) {
	e, err := worker.FindEncoder(ctx, o.Python)
	if err != nil {
		return nil, err
	}
	v, _ := h264{}.Describe(o)
	var source *io.SectionReader
	var info storage.Info
	if v.Source != "" && !storage.IsWeb(v.Source) {
		if info, _ = input.Stat(); info.Name == v.Source && !info.IsOnDisk() { // it has been read before
			source = io.NewSectionReader(input, 0, info.Size)
		}
	}
	notices, err := e.Join(ctx, v, source, segments, file)
	if info.IsOnDisk() { // PyAV opens the file by its name
		now, _ := local.Store{}.Describe(ctx, info.Name)
		if ctx.Err() == nil && (now.Inode != info.Inode || now.ModTime != info.ModTime || storage.Failure(input.Object) != nil) {
			return nil, &raster.InputError{Name: info.Name, Err: storage.ErrChanged}
		}
	}
	return notices, err
}

// isOfDisk matches the texts of system errors, which is all that an encoder passes on.
var isOfDisk = lazy.Regexp(`No space left|Disk quota|File too large|Input/output error|file size limit`)

// joinVideo implements OutputKind.Join. FFmpeg needs a file in which it can seek.
func joinVideo(ctx context.Context, o raster.Output, file *scratch.File, collect func(io.WriterAt) error, write func([]byte) error) error {
	var input storage.File
	if o.Stack != nil && o.Stack.Input != nil {
		input = o.Stack.Input.Root()
	}
	segments, to := io.Pipe()
	var joiner errgroup.Group
	joiner.Go(func() error {
		_, err := joinSegments(ctx, o, input, segments, file.Descriptor())
		if err != nil && isOfDisk().MatchString(err.Error()) {
			err = file.Unwritten(err)
		}
		segments.CloseWithError(err)
		return err
	})
	err := collect(inSequence{to})
	to.CloseWithError(err)
	if err := cmp.Or(err, joiner.Wait()); err != nil {
		return err
	}

	const pieceBytes = 256 << 10
	buffer := make([]byte, pieceBytes)
	for at := int64(0); ; at += pieceBytes {
		n, err := file.Descriptor().ReadAt(buffer, at)
		if err == io.EOF {
			return write(buffer[:n])
		}
		if err = cmp.Or(err, write(buffer[:n])); err != nil {
			return err
		}
		file.Discard(at, pieceBytes)
	}
}

// inSequence takes bytes that come in their order.
type inSequence struct{ io.Writer }

func (w inSequence) WriteAt(b []byte, _ int64) (int, error) { return w.Write(b) }
