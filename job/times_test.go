package job

import (
	"os"
	"testing"
)

// A date that cannot be kept is a notice, and is not replaced by a wrong one.
func TestKeepTime(t *testing.T) {
	s := newImageSite(t)
	s.KeepTimes = true
	for name, modTime := range map[string]int64{s.Input: 0, s.path("none"): 1} {
		if notices := s.keepTime(name, modTime); len(notices) != 1 {
			t.Errorf("%s: %v", name, notices)
		}
	}
	if st, err := os.Stat(s.Input); err != nil || !st.ModTime().Equal(siteDate) {
		t.Errorf("the date has changed: %v", err)
	}
}
