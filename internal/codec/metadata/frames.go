package metadata

import "fmt"

// NoFrameError says that an animation has no such frame.
type NoFrameError struct{ Frame, Frames int }

func (e *NoFrameError) Error() string {
	return fmt.Sprintf("page %d does not exist; the file has %d", e.Frame, e.Frames)
}

// FrameNotices returns the notices about an animation. chosen is the number of the frame to read, or
// 0 if the user chose none; cut says that the file ends within a frame.
func FrameNotices(chosen, frames int, cut bool) (notices []string) {
	if cut {
		notices = append(notices, "the file is cut short; its complete frames were read")
	}
	if chosen == 0 && frames > 1 {
		notices = append(notices, fmt.Sprintf("animation of %d frames: only the first was read; option page chooses others", frames))
	}
	return notices
}

// UnreadFrames returns the notice about an animation whose frames cannot be chosen.
func UnreadFrames(frames int) []string {
	if frames < 2 {
		return nil
	}
	return []string{fmt.Sprintf("animation of %d frames: only the main image was read; ffmpeg extracts the frames", frames)}
}

// UnreadPictures returns the notice about a file of several pictures that cannot be chosen.
func UnreadPictures(pictures int, advice string) []string {
	if pictures < 2 {
		return nil
	}
	return []string{fmt.Sprintf("other images dropped: only the main one of %d images or frames was read; %s", pictures, advice)}
}
