package metadata

import (
	"fmt"

	"halorun/internal/notice"
)

// NoFrameError says that an animation has no such frame.
type NoFrameError struct{ Frame, Frames int }

func (e *NoFrameError) Error() string {
	return fmt.Sprintf("page %d does not exist; the file has %d", e.Frame, e.Frames)
}

// FrameNotices returns the notices about an animation. chosen is the number of the frame to read, or
// 0 if the user chose none; cut says that the file ends within a frame.
func FrameNotices(chosen, frames int, cut bool) (notices notice.List) {
	if cut {
		notices.Addf("the file is cut short; its complete frames were read")
	}
	if chosen == 0 && frames > 1 {
		notices.Add(notice.Frames.Of("animation of %d frames: only the first was read", frames).Use("page", "{} chooses others"))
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
func UnreadImages(images int, remedy string) notice.List {
	if images < 2 {
		return nil
	}
	return notice.List{notice.Dropped.Of("other images dropped: only the main one of %d images or frames was read", images).Advise(remedy)}
}
