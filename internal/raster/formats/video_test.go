package formats

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"testing"
	"time"

	"halorun/internal/metadata"
	"halorun/internal/raster"
	"halorun/internal/raster/cascade"
	"halorun/internal/scratch"
	"halorun/internal/storage"
	"halorun/internal/storage/local"
	"halorun/internal/testutil/testfacts"
	"halorun/kernels/dtype"
)

// videoOutput returns frames at some seconds. from may be nil.
func videoOutput(from *metadata.Video, seconds ...float64) raster.Output {
	o := raster.Output{Image: metadata.Image{Width: 2, Height: 2, Channels: 1}, Format: "mp4", Quality: 50}
	o.OnInput = unmoved
	var frames metadata.Series
	frames.T = metadata.Axis{Size: len(seconds), Coordinates: &metadata.Coordinates{Values: seconds, Unit: "s", Video: from}}
	for i := range seconds {
		frames.Places = append(frames.Places, metadata.Place{T: i})
	}
	o.Stack = &raster.OutputStack{Arrangement: &raster.Arrangement{Count: len(seconds), Series: []metadata.Series{frames}}}
	o.Stack.Forms = []raster.Output{o}
	return o
}

func TestTimesOfVideos(t *testing.T) {
	film := &metadata.Video{Path: "film", Aspect: 1}
	delays := func(ms ...int) func(*raster.Output) {
		return func(o *raster.Output) { o.Stack.Series[0].Animation.Delays = ms }
	}
	atRate := func(rate float64, sound bool) func(*raster.Output) {
		return func(o *raster.Output) { o.Rate, o.HasSound = rate, sound }
	}
	for name, c := range map[string]struct {
		raster.Output
		edit          func(*raster.Output)
		times, source string
		notices       []string
	}{
		"a time lapse":   {videoOutput(nil, 0, 2), nil, "[0 2]", "", nil},
		"a slow one":     {videoOutput(nil, 0, 2, 63), nil, "[0 0.04 0.08]", "", []string{"fps"}},
		"a fast one":     {videoOutput(nil, 0, 0.0001), nil, "[0 0.04]", "", []string{"fps"}},
		"no axes":        {videoOutput(nil, 0, 2), func(o *raster.Output) { o.Stack.Series = nil }, "[0 0.04]", "", []string{"fps"}},
		"a time is lost": {videoOutput(film, 0, 2), func(o *raster.Output) { o.Stack.Count = 3 }, "[0 0.04 0.08]", "", []string{"fps"}},
		"no stack":       {videoOutput(nil, 5), func(o *raster.Output) { o.Stack = nil }, "[0]", "", nil},
		"a long pause":   {videoOutput(film, 1, 99), nil, "[1 99]", "film", nil},
		"one frame":      {videoOutput(film, 5), nil, "[0]", "", nil},
		"with sound":     {videoOutput(film, 5), atRate(0, true), "[5]", "film", nil},
		"its own rate":   {videoOutput(film, 1, 1.5), atRate(2, true), "[1 1.5]", "film", nil},
		"another rate":   {videoOutput(film, 1, 1.5), atRate(4, true), "[0 0.25]", "", []string{"sound 4"}},
		"and no sound":   {videoOutput(film, 1, 1.5), atRate(4, false), "[0 0.25]", "", nil},
		"even delays":    {videoOutput(nil, 0, 1), delays(1000, 1000), "[0 1]", "", nil},
		"uneven delays":  {videoOutput(nil, 0, 1), delays(1000, 50), "[0 1]", "", []string{"delay"}},
		"with a rate":    {videoOutput(nil, 0, 1), func(o *raster.Output) { delays(9, 50)(o); o.Rate = 2 }, "[0 0.5]", "", nil},
		"16 bits":        {videoOutput(nil, 0, 1), func(o *raster.Output) { o.Type = dtype.Uint16 }, "[0 1]", "", []string{"depth=8"}},
		"an odd side":    {videoOutput(nil, 0, 1), func(o *raster.Output) { o.Width = 3 }, "[0 1]", "", []string{"3×2"}},
	} {
		if c.edit != nil {
			c.edit(&c.Output)
		}
		v, notices := h264{}.Describe(c.Output)
		if fmt.Sprint(v.Times) != c.times || v.Source != c.source || !testfacts.StateEach(notices.Lines(), c.notices...) {
			t.Errorf("%s: the times %v of %q, with %q", name, v.Times, v.Source, notices)
		}
	}

	o := videoOutput(&metadata.Video{Path: "film", Aspect: 2}, 0, 1)
	o.Quality, o.OnInput = raster.KeepQuality, metadata.Placement{0, 1, 0, 1, 0, 0}
	if v, _ := (h264{}).Describe(o); v.Aspect != 0.5 || v.Quality != raster.PhotoQuality {
		t.Errorf("a turned film with wide pixels: %+v", v)
	}
}

func TestStacksThatAreNoVideos(t *testing.T) {
	for facts, edit := range map[string]func(*raster.OutputStack){
		"series=N":    func(s *raster.OutputStack) { s.Series = append(s.Series, s.Series[0]) },
		"page=N-M":    func(s *raster.OutputStack) { s.Forms = append(s.Forms, s.Forms[0]); s.Forms[1].Height++ },
		"project=max": func(s *raster.OutputStack) { s.Series[0].Places = []metadata.Place{{}, {Z: 1}, {T: 1}, {T: 1, Z: 1}} },
	} {
		o := videoOutput(nil, 0, 1, 2, 3)
		edit(o.Stack)
		if err := videoStack(o, new(cascade.Planes)); !states(err, facts) {
			t.Errorf("%s: %v", facts, err)
		}
	}
}

func TestJoiningVideos(t *testing.T) {
	python := fakePython(t)
	join := func(segments []byte, collecting, writing error) (video []byte, _ error) {
		file, err := scratch.New(scratch.InMemory)
		must(t, err)
		defer file.Close()
		o := videoOutput(nil, 0, 1)
		o.Python = python
		collect := func(to io.WriterAt) error {
			_, err := to.WriteAt(segments, 0)
			return errors.Join(collecting, err)
		}
		err = joinVideo(t.Context(), o, file, collect, func(b []byte) error {
			video = append(video, b...)
			defer func() { writing = nil }()
			return writing
		})
		return video, err
	}
	segments := counting(300 << 10) // more than is copied at once
	if got, err := join(segments, nil, nil); err != nil || !bytes.Equal(got, segments) {
		t.Errorf("%d bytes, %v", len(got), err)
	}
	if _, err := join(segments, nil, errBroken); !errors.Is(err, errBroken) {
		t.Errorf("the first write fails: %v", err)
	}
	if got, err := join([]byte("half"), errBroken, nil); !errors.Is(err, errBroken) || got != nil {
		t.Errorf("segments are missing: %q, %v", got, err)
	}
	for reason, isOfDisk := range map[string]bool{"No space left on device": true, "invalid data": false} {
		if _, err := join([]byte("fail: "+reason), nil, nil); !states(err, reason) || errors.As(err, new(*scratch.Error)) != isOfDisk {
			t.Errorf("%s: %v", reason, err)
		}
	}

	// The sound comes from INPUT, which the encoder gets from this process unless it is on a disk.
	for name, want := range map[string]string{"in": "frames, sound", "other": "frames, "} {
		o := videoOutput(&metadata.Video{Path: name, Aspect: 1}, 0, 1)
		o.Python = python
		file, err := scratch.InMemory()
		must(t, err)
		defer file.Close()
		_, err = joinSegments(t.Context(), o, oneFile([]byte("sound")).root(t, "in"), bytes.NewBufferString("frames, "), file)
		if got, _ := io.ReadAll(io.NewSectionReader(file, 0, 99)); err != nil || string(got) != want {
			t.Errorf("with the sound of %s: %q, %v", name, got, err)
		}
	}

	then := time.Unix(1e9, 0)
	write := func(path, content string) {
		must(t, errors.Join(os.WriteFile(path, []byte(content), 0o600), os.Chtimes(path, then, then)))
	}
	for name, c := range map[string]struct {
		change func(path string)
		want   error
	}{
		"untouched": {func(string) {}, nil},
		"replaced":  {func(path string) { write(path+"2", "other"); must(t, os.Rename(path+"2", path)) }, storage.ErrChanged},
		"rewritten": {func(path string) { must(t, os.Chtimes(path, then, then.Add(time.Hour))) }, storage.ErrChanged},
		"longer":    {func(path string) { write(path, "longer sound") }, storage.ErrChanged},
	} {
		path := filepath.Join(t.TempDir(), "film")
		write(path, "sound")
		in, err := local.Open(t.Context(), path)
		must(t, err)
		defer in.Close()
		storage.Pin(in.Object)
		c.change(path)
		o := videoOutput(&metadata.Video{Path: path, Aspect: 1}, 0, 1)
		o.Python = python
		if _, err := (h264{}).Check(t.Context(), o, in); !errors.Is(err, c.want) {
			t.Errorf("INPUT is %s: %v", name, err)
		}
	}
}
