package job

import (
	"regexp"
	"strings"
	"testing"

	"halorun/internal/notice"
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
