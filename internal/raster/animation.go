package raster

import (
	"math"
	"slices"
	"sync"

	"halorun/internal/metadata"
	"halorun/internal/notice"
	"halorun/internal/raster/source"
)

// animation has the frames of a GIF or WebP as planes along t. Each frame is drawn over the one before it, so a reader
// continues with the canvas that an earlier one has left.
type animation struct {
	source.Arrangement
	file   file
	timing metadata.Animation
	header func() *source.Header // returns a new one, which suits all frames
	codec  interface {
		Memory() int64
		Player() func(frame int) (func(dst []byte, y int), error)
	}

	mu   sync.Mutex
	idle []player // sorted by frame
}

// player is a canvas that shows a frame.
type player struct {
	frame int
	draw  func(frame int) (func(dst []byte, y int), error)
}

// animation returns all frames of a file that may have several.
func (f file) animation(o Options) (source.Planes, error) {
	a, err := f.Reads.Pages.Frames(f.src, o)
	if err != nil {
		return nil, err
	}
	if len(a.timing.Delays) == 1 {
		return onePlane{f, o}, nil
	}
	a.file = f
	a.Arrangement = Arrangement{Count: len(a.timing.Delays), Alike: true, Series: []metadata.Series{{Planes: a.timing.Planes()}}}
	return a, o.check(f.Format)
}

// Open implements source.Planes.
func (a *animation) Open(frame int, o Request) (source.Source, error) {
	h := a.header()
	h.Notices = slices.Clone(h.Notices)
	h.SetStream(a.codec.Memory(), func(source.Budget) (source.Stream, error) {
		p := a.take(frame)
		row, err := p.draw(frame)
		return &rowStream{row: row, release: func() { a.leave(player{frame, p.draw}) }}, err
	})
	return a.file.source().Open(h, o)
}

// take returns the player that has the least to draw for a frame. There are never more players than readers.
func (a *animation) take(frame int) player {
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
	return player{draw: a.codec.Player()}
}

func (a *animation) leave(p player) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.idle = append(a.idle, p)
	slices.SortFunc(a.idle, func(a, b player) int { return a.frame - b.frame })
}

// Plays reports whether the format is written as a video or an animation.
func (f *Format) Plays() bool { return f.Writes.Video != nil || f.Writes.animate != nil }

// animates reports whether the planes of the stack become the frames of one file.
func (o Output) animates() bool {
	return o.Stack != nil && o.Stack.Count > 1 && o.writes().animate != nil
}

// LongestDelay is the longest that a frame is shown, in milliseconds, unless INPUT says so. A GIF holds no more.
const LongestDelay = 655_350

// played returns how the planes are shown as frames, and the notices about that.
func (o Output) played() (a metadata.Animation, notices notice.List) {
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

// rowStream delivers the rows of an image in memory.
type rowStream struct {
	row     func(dst []byte, y int)
	y       int
	release func() // may be nil
}

func (s *rowStream) ReadRows(dst [][]byte) error {
	for _, d := range dst {
		s.row(d, s.y)
		s.y++
	}
	return nil
}

func (s *rowStream) Close() error {
	if s.release != nil {
		s.release()
	}
	return nil
}
