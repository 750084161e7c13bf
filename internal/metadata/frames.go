package metadata

import (
	"fmt"
	"math"
	"slices"

	"halorun/internal/notice"
)

// EveryFrame stands for the number of a frame if all frames of an animation are read.
const EveryFrame = -1

// Animation says how frames are played.
type Animation struct {
	Delays Numbers // for how many milliseconds each frame is shown
	Plays  int     // how often all frames are shown; 0 is without end
}

// Planes returns the frames as planes along t.
func (a Animation) Planes() Planes {
	n := len(a.Delays)
	p := Planes{T: Axis{Size: n, Unit: "s"}, Places: make(Places, n), Animation: a}
	times, now := make([]float64, n), 0
	for t, delay := range a.Delays {
		p.Places[t].T, times[t] = t, float64(now)/1000
		now += delay
	}
	if slices.Min(a.Delays) == slices.Max(a.Delays) {
		p.T.Step = float64(a.Delays[0]) / 1000
	} else {
		p.T.Coordinates = &Coordinates{Values: times, Unit: "s"}
	}
	return p
}

// Played returns the animation of a stack of several planes, or ok false if the planes do not have one time each.
// Without an Animation of their own, the last plane is shown for as long as the one before it.
func (p Planes) Played(planes int) (a Animation, ok bool) {
	if len(p.Animation.Delays) == planes {
		return p.Animation, true
	}
	if p.T.Size != planes || !slices.IsSortedFunc(p.Places, func(a, b Place) int { return a.T - b.T }) {
		return a, false
	}

	times := p.T.Seconds()
	milliseconds := func(t int) int {
		since := times[t] - times[0]
		return int(math.Round(1000 * min(max(0, since), math.MaxInt32)))
	}
	for t := range planes {
		next := min(t+1, planes-1)
		a.Delays = append(a.Delays, milliseconds(next)-milliseconds(next-1))
	}
	return a, slices.Min(a.Delays) >= 0 && slices.Max(a.Delays) > 0
}

// FitTimes shrinks T to the times that Places has. Each frame lasts until the next one, and the last one at least
// until the frame end.
func (p *Planes) FitTimes(end int) {
	var used []int
	for _, at := range p.Places {
		used = append(used, at.T)
		end = max(end, at.T+1)
	}
	slices.Sort(used)
	used = slices.Compact(used)
	for i, at := range p.Places {
		p.Places[i].T, _ = slices.BinarySearch(used, at.T)
	}
	p.T = p.T.only(used, end)

	if delays := p.Animation.Delays; end <= len(delays) {
		p.Animation.Delays = nil
		for i, next := range append(used[1:], end) {
			p.Animation.Delays = append(p.Animation.Delays, total(delays[used[i]:next]))
		}
	}
}

// NoFrameError says that an animation has no such frame.
type NoFrameError struct{ Frame, Frames int }

func (e *NoFrameError) Error() string {
	return fmt.Sprintf("page %d does not exist; the file has %d", e.Frame, e.Frames)
}

// AllFrames is the remedy if only the first frame was read, and OUTPUT is one file that can hold all.
var AllFrames = notice.Remedy{Option: "page=all", Words: "{} keeps all of them"}

// FrameNotices returns the notices about an animation. chosen is the number of the frame to read, or
// 0 if the user chose none; cut says that the file ends within a frame.
func FrameNotices(chosen, frames int, cut bool) (notices notice.List) {
	if cut {
		notices.Addf("the file is cut short; its complete frames were read")
	}
	if chosen == 0 && frames > 1 {
		notices.Add(notice.Frames.Of("animation of %d frames: only the first was read", frames).
			Use(AllFrames.Option, AllFrames.Words))
	}
	return notices
}

// UnreadFrames returns the notice about an animation whose frames cannot be chosen.
func UnreadFrames(frames int) notice.List {
	if frames < 2 {
		return nil
	}
	return notice.List{notice.Frames.Of("animation of %d frames: only the main image was read", frames).
		Advise("ffmpeg extracts the frames")}
}

// UnreadImages returns the notice about a file of several images that cannot be chosen.
func UnreadImages(images int, remedy notice.Text) notice.List {
	if images < 2 {
		return nil
	}
	return notice.List{notice.Dropped.Of("other images dropped: only the main one of %d images or frames was read", images).Advise(remedy)}
}
