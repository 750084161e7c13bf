package history

import (
	"cmp"
	"context"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"halorun/internal/files"
	"halorun/internal/platform"
	"halorun/launcher/observe"
)

// mostAsked is how many jobs are asked about a file or a folder.
const mostAsked = 1000

// slack returns how much earlier than the truth a file system may have dated a change.
func slack(t time.Time) time.Duration {
	if t.Nanosecond() == 0 {
		return 2 * time.Second
	}
	return 20 * time.Millisecond
}

// Results returns a function that reports whether a local file is the unchanged result of a job
// with this OUTPUT. The file is OUTPUT, or lies in it. It counts if its mtime or birth is after the start of
// such a job, and its ctime is not after that job's end. mv and cp -p cannot preserve the ctime.
func (h *History) Results(ctx context.Context, output string) (isResult func(path string) bool, err error) {
	all, err := h.Attempts(ctx, Query{Text: filepath.Base(output), Limit: mostAsked})
	place, _ := os.Stat(output)
	all = slices.DeleteFunc(all, func(a *Attempt) bool {
		written, _ := os.Stat(a.pathOf(a.Output))
		return !os.SameFile(written, place) || a.State != observe.Done && !place.IsDir() // a folder job that fails has results, too
	})
	return func(path string) bool {
		var st unix.Stat_t
		if unix.Stat(path, &st) != nil {
			return false
		}
		// A job that only links a backup to a file changes its inode, too.
		written, changed := time.Unix(st.Mtim.Unix()), roundMillis(time.Unix(st.Ctim.Unix()))
		if born := platform.BirthTime(path); born.After(written) { // as with option keep-times
			written = born
		}
		return slices.ContainsFunc(all, func(a *Attempt) bool { return a.Begun.Before(written.Add(slack(written))) && !changed.After(a.Ended) })
	}, err
}

// IsSource reports whether a job has made the local images of input from those in a folder.
func (h *History) IsSource(ctx context.Context, folder, input string) (bool, error) {
	input = folderOf(input)
	named, namedErr := h.Attempts(ctx, Query{Text: filepath.Base(input), Limit: mostAsked})
	latest, err := h.Attempts(ctx, Query{Limit: mostAsked}) // input may have had another spelling

	overlap := func(a, b string) bool { return files.IsWithin(a, b) || files.IsWithin(b, a) }
	return slices.ContainsFunc(append(named, latest...), func(a *Attempt) bool {
		return overlap(a.pathOf(a.Output), input) && overlap(folderOf(a.pathOf(a.Input)), folder)
	}), cmp.Or(namedErr, err)
}

// pathOf returns the absolute path of a name in the attempt's command.
func (a *Attempt) pathOf(name string) string {
	if filepath.IsAbs(name) {
		return name
	}
	return a.Dir + "/" + name
}

// folderOf returns the folder in which a pattern begins. For a list, it guesses the working folder.
// Other names stay.
func folderOf(input string) string {
	if _, err := os.Stat(input); err != nil {
		if i := strings.IndexAny(input, "*?[{@"); i >= 0 {
			return filepath.Dir(input[:i+1])
		}
	}
	return input
}
