package job

import (
	"regexp"
	"strings"
	"testing"

	"halorun/internal/metadata"
	"halorun/internal/notice"
	"halorun/internal/raster"
	"halorun/internal/testutil/testfacts"
	"halorun/ranks/folder"
)

func TestNoticesOfOneFormShareALine(t *testing.T) {
	n := notices{known: make(map[string]*noticeCount)}
	for i, name := range []string{"b.gif", "a.gif", "c.gif"} {
		n.add(&folder.Record{In: name, State: folder.Done, Notices: notice.List{notice.Of("%d frames", 70+i)}})
	}
	report := new(Report)
	n.log(noticeLog{Request{}.withDefaults(), report})
	if len(report.Notices) != 1 || !regexp.MustCompile(`^3 .*a.gif: 71 `).MatchString(report.Notices[0]) {
		t.Error(report.Notices)
	}
}

// One line names all that the images of a folder have lost, in whichever order they end.
func TestNoticesOfAFolderNameAllParts(t *testing.T) {
	lost := map[string][]string{"a": {"APP5"}, "b": {"paths", "APP5"}, "c": {"layers"}}
	for _, order := range [][]string{{"a", "b", "c"}, {"c", "b", "a"}} {
		n := notices{known: make(map[string]*noticeCount)}
		for _, name := range order {
			n.add(&folder.Record{In: name, State: folder.Done, Notices: notice.List{notice.Dropped.Listing(lost[name], " dropped")}})
		}
		report := new(Report)
		n.log(noticeLog{Request{}.withDefaults(), report})
		if len(report.Notices) != 1 || !strings.Contains(report.Notices[0], "a: APP5, layers and paths dropped") {
			t.Error(report.Notices)
		}
	}
}

// The advice on frames names only an option that would keep them in this job.
func TestAdviceOnFrames(t *testing.T) {
	frames := notice.Notice{Kind: notice.Frames, Fact: "3 frames", Remedy: metadata.AllFrames}
	table, stack := Request{Output: "t.csv"}, Request{Output: "a.tif"}
	table.Format, stack.Read.Along = raster.NoImage, "z"
	for name, c := range map[string]struct {
		Request
		notice.Notice
		facts, absent string
	}{
		"an animation": {Request{Output: "a.gif"}, frames, "page=all", "WebP"},
		"a photo":      {Request{Output: "a.jpg"}, frames, "page=all GIF", "output-name"},
		"a table":      {table, frames, "page=all", "GIF"},
		"a stack":      {stack, frames, "", "page=all"},
		"a partner":    {Request{Output: "a.gif"}, notice.Notice{Fact: "3 frames", Remedy: metadata.AllFrames}, "", "page=all"},
	} {
		report := new(Report)
		noticeLog{c.withDefaults(), report}.log("in.gif", c.Notice)
		if !testfacts.StateEach(report.Notices, c.facts) || strings.Contains(report.Notices[0], c.absent) {
			t.Errorf("%s: %q", name, report.Notices)
		}
	}
}

func TestNoticesOfManyForms(t *testing.T) {
	n, told := notices{known: make(map[string]*noticeCount)}, new(toldLines)
	image := &folder.Record{In: "a", State: folder.Done}
	for i := range maxNotices + 7 {
		image.Notices = append(image.Notices, notice.Of("loss %d", 100+i)) // no loss of an image hides another
	}
	n.add(image)
	n.log(noticeLog{Request{Log: told.logger()}.withDefaults(), new(Report)})
	if told.count("loss") != maxNotices || told.count("7 ", "pictures-log") != 1 {
		t.Errorf("the lines are %q", &told.text)
	}
}
