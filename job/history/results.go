package history

import (
	"context"
	"os"
	"path/filepath"
	"slices"
	"time"

	"golang.org/x/sys/unix"

	"halorun/internal/files"
	"halorun/internal/platform"
	"halorun/launcher/observe"
)

// mostAsked is how many jobs are asked about a file or a folder.
const mostAsked = 1000

// Results returns a function that says what a job with this OUTPUT has written under a local name, or gives zero.
// Only Created is known, as the beginning of the job, unless the file is certainly unchanged.
// The names in a folder are not recorded here, so a file in it counts only if it was written and last changed
// during such a job. mv and cp -p cannot preserve the ctime.
func (h *History) Results(ctx context.Context, output string) (known func(path string) files.Stamp, err error) {
	all, err := h.Attempts(ctx, Query{Text: filepath.Base(output), Limit: mostAsked})
	place, _ := os.Stat(output)
	all = slices.DeleteFunc(all, func(a *Attempt) bool {
		written, _ := os.Stat(a.pathOf(a.Output))
		return !os.SameFile(written, place) || a.State != observe.Done && !place.IsDir() // a folder job that fails has results, too
	})
	return func(path string) files.Stamp {
		var st unix.Stat_t
		if len(all) == 0 || unix.Stat(path, &st) != nil {
			return files.Stamp{}
		}
		// A job that only links a backup to a file changes its inode, too.
		written, changed := time.Unix(st.Mtim.Unix()), roundMillis(time.Unix(st.Ctim.Unix()))
		if born := platform.BirthTime(path); born.After(written) { // as with option keep-times
			written = born
		}
		for _, a := range all {
			if a.Begun.Before(written) && !changed.After(a.Ended) {
				return files.Stamp{Created: a.Begun.UnixNano(), Written: st.Mtim.Nano(), Size: st.Size}
			}
		}
		if file, _ := os.Stat(path); os.SameFile(file, place) {
			return files.Stamp{Created: all[0].Begun.UnixNano()}
		}
		return files.Stamp{}
	}, err
}

// pathOf returns the absolute path of a name in the attempt's command.
func (a *Attempt) pathOf(name string) string {
	if filepath.IsAbs(name) {
		return name
	}
	return a.Dir + "/" + name
}
