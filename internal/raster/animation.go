package raster

import (
	"math"
	"slices"
	"sync"

	"halorun/internal/metadata"
	"halorun/internal/notice"
	"halorun/internal/raster/source"
)

// Animation has the frames of a GIF or WebP as planes along t. Each frame is drawn over the one before it, so a reader
// continues with the canvas that an earlier one has left.
type Animation struct {
	source.Arrangement
	file   File
	Timing metadata.Animation
	Header func() *source.Header // returns a new one, which suits all frames
	Codec  interface {
		Memory() int64
		Player() func(frame int) (func(dst []byte, y int), error)
	}

	unasked bool // Options.Animates has chosen the frames
	mu      sync.Mutex
	idle    []player // sorted by frame
}

// player is a canvas that shows a frame.
type player struct {
	frame int
	draw  func(frame int) (func(dst []byte, y int), error)
}

// animation returns all frames of a file that may have several.
func (f File) animation(o Options) (source.Planes, error) {
	a, err := f.Reads.Pages.Frames(f.Content, o)
	if err != nil {
		return nil, err
	}
	if len(a.Timing.Delays) == 1 {
		return OnePlane{f, o}, nil
	}
	a.file, a.unasked = f, o.Animates
	a.Arrangement = Arrangement{Count: len(a.Timing.Delays), Alike: true, Series: []metadata.Series{{Planes: a.Timing.Planes()}}}
	return a, o.check(f.Format)
}

// WithFrames returns the options for a file: those that Animate take all frames of an animation.
func (f File) WithFrames(o Options) Options {
	if !o.Animates || f.Reads.Pages.Frames == nil {
		return o
	}
	if frames, err := f.Reads.Pages.Count(f.Content, 0); err == nil && frames > 1 { // reading reports the error
		o.Planes, o.Whole = AllPlanes, true
	}
	return o
}

// Open implements source.Planes.
func (a *Animation) Open(frame int, o Request) (source.Source, error) {
	h := a.Header()
	h.Notices = slices.Clone(h.Notices)
	if a.unasked {
		h.Corrections = append(h.Corrections, "all frames")
	}
	h.SetStream(a.Codec.Memory(), func(source.Budget) (source.Stream, error) {
		p := a.take(frame)
		row, err := p.draw(frame)
		return &RowStream{Row: row, release: func() { a.leave(player{frame, p.draw}) }}, err
	})
	return a.file.Source().Open(h, o)
}

// take returns the player that has the least to draw for a frame. There are never more players than readers.
func (a *Animation) take(frame int) player {
	a.mu.Lock()
	defer a.mu.Unlock()
	best := 0
	for i, p := range a.idle {
		if p.frame <= frame {
			best = i
		}
	}
	if len(a.idle) > 0 {
		p := a.idle[best]
		a.idle = slices.Delete(a.idle, best, best+1)
		if p.frame <= frame {
			return p
		}
	}
	return player{draw: a.Codec.Player()}
}

func (a *Animation) leave(p player) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.idle = append(a.idle, p)
	slices.SortFunc(a.idle, func(a, b player) int { return a.frame - b.frame })
}

// Plays reports whether the format is written as a video or an animation.
func (f *Format) Plays() bool { return f.Writes.Video != nil || f.Writes.Animate != nil }

// Animates reports whether the planes of the stack become the frames of one file.
func (o Output) Animates() bool {
	return o.Stack != nil && o.Stack.Count > 1 && o.Writes().Animate != nil
}

// LongestDelay is the longest that a frame is shown, in milliseconds, unless INPUT says so. A GIF holds no more.
const LongestDelay = 655_350

// Played returns how the planes are shown as frames, and the notices about that.
func (o Output) Played() (a metadata.Animation, notices notice.List) {
	const usualDelay = 100 // milliseconds
	s, timed := o.Stack, false
	if len(s.Series) == 1 {
		a, timed = s.Series[0].Played(s.Count)
	}
	if o.Rate > 0 {
		a.Delays, timed = make([]int, s.Count), true
		for i := range a.Delays { // rounding the times instead of the delays keeps the speed
			a.Delays[i] = int(math.Round(float64(i+1)*1000/o.Rate) - math.Round(float64(i)*1000/o.Rate))
		}
	}
	if !timed || (slices.Max(a.Delays) > LongestDelay && s.Series[0].Animation.Delays == nil) {
		a = metadata.Animation{Delays: slices.Repeat([]int{usualDelay}, s.Count)}
		notices.Addf("the planes have no times that an animation can hold, so each is shown for %d ms", usualDelay)
	}
	return a, notices
}

// RowStream is a source.Stream for an image in memory.
type RowStream struct {
	Row     func(dst []byte, y int)
	y       int
	release func() // may be nil
}

func (s *RowStream) ReadRows(dst [][]byte) error {
	for _, d := range dst {
		s.Row(d, s.y)
		s.y++
	}
	return nil
}

func (s *RowStream) Close() error {
	if s.release != nil {
		s.release()
	}
	return nil
}
