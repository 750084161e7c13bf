package jobs

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
	"time"
)

func TestEndedJobsAreSweptOnOtherHosts(t *testing.T) {
	head, host, given := t.TempDir(), t.TempDir(), t.TempDir()
	t.Setenv("XDG_STATE_HOME", head)
	for _, dir := range []string{"0000000a", "0000000c", given + "/0000000d", given} {
		NoteEnded(dir)
	}
	ended := Ended(time.Now())
	if left := len(Ended(time.Now().Add(MaxAge+time.Hour))) + len(Ended(time.Now())); left > 0 {
		t.Errorf("%d old notes stay", left)
	}
	t.Setenv("XDG_STATE_HOME", host)
	stays := map[string]bool{
		HostRoot() + "/0000000a/1.seg": false, HostRoot() + "/0000000b/1.seg": true, HostRoot() + "/0000000c/" + file: true,
		given + "/0000000d/1.seg": false, given + "/1.seg": true,
	}
	for path := range stays {
		if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o700), os.WriteFile(path, nil, 0o600)); err != nil {
			t.Fatal(err)
		}
	}
	SweepEnded(ended)
	for path, want := range stays {
		if _, err := os.Stat(path); (err == nil) != want {
			t.Errorf("%s: %v", path, err)
		}
	}
}
