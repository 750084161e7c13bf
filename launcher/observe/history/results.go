package history

import (
	"context"
	"os"
	"path/filepath"
	"time"

	"golang.org/x/sys/unix"

	"halorun/launcher/observe"
)

// coarseTime is how much earlier than the truth a file system may date a change.
const coarseTime = 2 * time.Second

// HasResult reports whether a local file is the OUTPUT of a job that succeeded, and has not changed since. It compares
// the time of the inode, which mv and cp -p cannot keep.
func (h *History) HasResult(ctx context.Context, path string) (bool, error) {
	var st unix.Stat_t
	file, err := os.Stat(path)
	if err != nil || unix.Stat(path, &st) != nil {
		return false, nil
	}
	changed := roundMillis(time.Unix(st.Ctim.Unix()))
	const most = 20 // jobs that ran at once, with OUTPUTs of this name
	attempts, err := h.Attempts(ctx, Query{States: []string{observe.Done}, Until: changed.Add(coarseTime), Text: filepath.Base(path), Limit: most})
	for _, a := range attempts {
		output := a.Output
		if !filepath.IsAbs(output) {
			output = a.Dir + "/" + output
		}
		if written, _ := os.Stat(output); os.SameFile(written, file) && !changed.After(a.Ended) {
			return true, nil
		}
	}
	return false, err
}
