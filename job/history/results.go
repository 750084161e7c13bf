package history

import (
	"context"
	"os"
	"path/filepath"
	"slices"
	"time"

	"golang.org/x/sys/unix"

	"halorun/internal/platform"
	"halorun/launcher/observe"
)

// mostAsked is how many jobs are asked about a file or a folder.
const mostAsked = 1000

// Results returns a function that says since when a local file is the result of a job with this OUTPUT, or gives zero.
// The names in a folder are not recorded here, so a file in it counts only if it was written and last changed
// during such a job. mv and cp -p cannot preserve the ctime.
func (h *History) Results(ctx context.Context, output string) (since func(path string) time.Time, err error) {
	all, err := h.Attempts(ctx, Query{Text: filepath.Base(output), Limit: mostAsked})
	place, _ := os.Stat(output)
	all = slices.DeleteFunc(all, func(a *Attempt) bool {
		written, _ := os.Stat(a.pathOf(a.Output))
		return !os.SameFile(written, place) || a.State != observe.Done && !place.IsDir() // a folder job that fails has results, too
	})
	return func(path string) time.Time {
		var st unix.Stat_t
		if len(all) == 0 || unix.Stat(path, &st) != nil {
			return time.Time{}
		}
		if file, _ := os.Stat(path); os.SameFile(file, place) {
			return all[0].Begun
		}
		// A job that only links a backup to a file changes its inode, too.
		written, changed := time.Unix(st.Mtim.Unix()), roundMillis(time.Unix(st.Ctim.Unix()))
		if born := platform.BirthTime(path); born.After(written) { // as with option keep-times
			written = born
		}
		for _, a := range all {
			if a.Begun.Before(written) && !changed.After(a.Ended) {
				return a.Begun
			}
		}
		return time.Time{}
	}, err
}

// pathOf returns the absolute path of a name in the attempt's command.
func (a *Attempt) pathOf(name string) string {
	if filepath.IsAbs(name) {
		return name
	}
	return a.Dir + "/" + name
}
