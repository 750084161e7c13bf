package main

import (
	"strings"
	"testing"
	"time"

	"halorun/job"
)

// The last message tells new images from those of an earlier run.
func TestDoneText(t *testing.T) {
	for _, c := range []struct {
		done, resumed int
		want          string
	}{
		{2, 0, "2 images done in 3 s, written to out"},
		{0, 1, "1 image already done by an earlier run, in out"},
		{1, 5, "1 image done in 3 s, 5 images already done by an earlier run, in out"},
	} {
		if got := doneText(&job.Report{Images: &job.ImagesReport{Done: c.done, Resumed: c.resumed}}, 3*time.Second, "out"); got != c.want {
			t.Errorf("%d done, %d resumed: %q", c.done, c.resumed, got)
		}
	}
}

func TestDoneTextHasBytes(t *testing.T) {
	got := doneText(&job.Report{Images: &job.ImagesReport{Done: 2}, BytesBefore: 765, BytesAfter: 432}, time.Second, "out")
	if _, after, _ := strings.Cut(got, "765"); !strings.Contains(after, "432") {
		t.Error(got)
	}
}
