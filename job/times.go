package job

import (
	"os"
	"time"

	"halorun/internal/files"
	"halorun/internal/notice"
)

// keepTime gives a committed output the date of its input, in nanoseconds, if the job has KeepTimes.
// The image is good even if that fails, so the result is a notice.
func (o *Request) keepTime(output string, modTime int64) (failure notice.List) {
	if !o.KeepTimes {
		return nil
	}
	files.RefreshName(output) // another host may have committed it
	if modTime == 0 {
		failure.Addf("date not kept: the input has none")
	} else if err := os.Chtimes(output, time.Time{}, time.Unix(0, modTime)); err != nil {
		failure.Addf("date not kept: %v", err)
	}
	return failure
}

// modTime returns the date of INPUT, or of the latest of its files.
func (img *image) modTime() int64 {
	if set := img.job.Input.Links; set != nil {
		return set.ModTime
	}
	return img.job.InputID.ModTime
}
