package history

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"halorun/launcher/observe"
)

// A name is that of a result from the start of a successful job with this OUTPUT.
func TestResults(t *testing.T) {
	dir := t.TempDir()
	h := &History{Store: opened(t, fileIn(t, "h.db"))}
	for _, c := range []struct {
		name, state string
		begun       time.Duration // after the file was written; the job takes two hours
		known       bool
	}{
		{"result", observe.Done, -time.Hour, true}, {"failed", observe.Failed, -time.Hour, false},
		{"newer", observe.Done, -3 * time.Hour, true},
	} {
		a := attempt(c.name, c.name, 0, c.state)
		a.Dir, a.Output, a.Begun = dir, c.name, time.Now().Add(c.begun)
		a.Ended = a.Begun.Add(2 * time.Hour)
		path := filepath.Join(dir, c.name)
		if err := os.WriteFile(path, nil, 0o600); err != nil {
			t.Fatal(err)
		}
		if err := h.Add(t.Context(), Update{a, nil}); err != nil {
			t.Fatal(err)
		}
		if written, err := h.Results(t.Context(), path); (written(path).Created > 0) != c.known || err != nil {
			t.Errorf("%s: %t, %v", c.name, !c.known, err)
		}
	}
}
