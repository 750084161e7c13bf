package originals

import (
	"context"
	"os"
	"time"

	"halorun/internal/codec/heif"
	"halorun/internal/files"
	"halorun/internal/raster"
	"halorun/internal/raster/source"
	"halorun/internal/storage/local"
)

// Result is what is known of the file that a job has last written under some name. Earlier releases
// have noted only a time.
type Result struct {
	files.Stamp
	Pixels Pixels // zero for a table, and if they are unknown
}

// Pixels is the size of an image.
type Pixels struct{ Width, Height int }

// verdict says what lies under the name of a Result.
type verdict int

const (
	unknown   verdict = iota // perhaps a result that nothing has noted
	moved                    // a file that was on this disk before the result
	undecided                // the result, if it has the width and height of the next one
	edited                   // the result, or what an optimiser has made of it
)

// judge relies on what jpegoptim and exiftool keep: they change neither width nor height, and make no file older.
func (r Result) judge(path string, now files.Stamp) verdict {
	switch {
	case r == Result{}:
		return unknown
	case now.Created > 0 && now.Created < r.Created:
		return moved
	case isBefore(now.Written, r.Written):
		return unknown
	case now.Written > r.Written+int64(fatRounding) && isBefore(now.Written, r.Created): // between a kept date and the job
		return unknown
	case now.Written == r.Written && now.Size == r.Size:
		return edited
	case r.Pixels != Pixels{} && pixelsOf(path) == r.Pixels:
		return edited
	case r.Pixels == Pixels{} && r.Size == 0:
		return undecided
	}
	return unknown
}

const fatRounding = 2 * time.Second

// isBefore allows for programs that keep a time, but round it to seconds or to floating point.
func isBefore(kept, exact int64) bool {
	rounding := time.Millisecond
	if kept%int64(time.Second) == 0 {
		rounding = fatRounding
	}
	return kept < exact-int64(rounding)
}

// hasTimeOf reports whether a file is as old as its input, as a result of option keep-times is.
func hasTimeOf(input string, file files.Stamp) bool {
	st, err := os.Stat(input)
	return err == nil && !isBefore(file.Written, st.ModTime().UnixNano()) && file.Written <= st.ModTime().UnixNano()
}

// haveOneSize reports whether two files are images of the same width and height.
func haveOneSize(a, b string) bool {
	pixels := pixelsOf(a)
	return pixels != Pixels{} && pixels == pixelsOf(b)
}

// pixelsOf returns the width and height of a file's image, or zero if it has none. exiftool may change
// the orientation, so that does not count.
func pixelsOf(path string) (pixels Pixels) {
	f, err := local.Open(context.Background(), path)
	if err != nil {
		return pixels
	}
	defer f.Close()
	d, err := raster.Describe(f, path)
	if err != nil { // it may be a video
		info, _ := f.Stat() // without a size, there is no track
		pixels.Width, pixels.Height = heif.TrackSize(f, info.Size)
		return pixels
	}
	if source.Transposes(d.Orientation) {
		return Pixels{Width: d.Height, Height: d.Width}
	}
	return Pixels{Width: d.Width, Height: d.Height}
}
