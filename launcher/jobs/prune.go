package jobs

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"halorun/internal/readable"
	"halorun/internal/version"
)

const (
	// MaxAge is how long a job is kept after its last change.
	MaxAge = 14 * 24 * time.Hour
	// fresh is how long a job is kept even on a full disk. On hosts where a job was not started, no
	// process holds its lock.
	fresh = time.Hour
	// A disk is nearly full if less than a twentieth of it is free, and less than mostReserve bytes.
	reserveParts, mostReserve = 20, 10 << 30
	// worthParts spares jobs whose removal would free less than this part of the reserve.
	worthParts = 100
)

// Prune removes this release's jobs that have not changed for MaxAge, and on a disk that is nearly full also the oldest
// other ones. It never removes the job keep. Before it removes a job, it calls tell with a line that names it.
// It returns a line for each job that stays because of its upload.
func (p Place) Prune(ctx context.Context, keep string, now time.Time, tell func(line string)) (kept []string) {
	remove := func(id, why string) bool {
		if why == tooOld && p.isOfOtherRelease(ctx, id) { // it must still resume after an upgrade
			return false
		}
		err := p.keeper().remove(ctx, id, func(j *Job) { tell(fmt.Sprintf("removing %s from %s: %s", j.title(id), p.Root, why)) })
		if errors.Is(err, ErrUploadStays) {
			kept = append(kept, fmt.Sprintf("old job %s %v", id, err))
		}
		return err == nil
	}
	p.keeper().prune(ctx, keep, now, remove)
	return kept
}

func (p Place) isOfOtherRelease(ctx context.Context, id string) bool {
	j, err := p.Load(ctx, id)
	return err == nil && j.Version != "" && !strings.HasPrefix(j.Version+"+", version.Release+"+")
}

var tooOld = fmt.Sprintf("unchanged for more than %d days", MaxAge/(24*time.Hour))

// isOld reports whether MaxAge has passed since a time in nanoseconds; 0 is an unknown time.
func isOld(changed int64, now time.Time) bool {
	return changed != 0 && now.Sub(time.Unix(0, changed)) > MaxAge
}

// title names a job in a message. j is nil on hosts that have only a ledger.
func (j *Job) title(id string) string {
	if j == nil {
		return "the checkpoints of job " + id
	}
	return fmt.Sprintf("the unfinished job %s (OUTPUT %s)", id, readable.Shell(j.Output))
}

// pruneFolders calls remove for the jobs in a local root that have not changed for MaxAge, and on a
// nearly full disk also for the oldest other ones. free and size are bytes of that disk.
func pruneFolders(root, keep string, now time.Time, free, size int64, remove func(id, why string) bool) {
	reserve := min(size/reserveParts, mostReserve)
	for _, f := range oldestFirst(root) {
		var why string
		switch age := now.Sub(f.touched); {
		case f.id == keep:
		case age > fresh && free < reserve && f.bytes >= reserve/worthParts:
			why = fmt.Sprintf("the disk is nearly full (%s free)", readable.Bytes(float64(free)))
		case age > MaxAge:
			why = tooOld
		}
		// oldestFirst takes cached times, since every job calls it.
		if why != "" && !lastChange(filepath.Join(root, f.id)).After(f.touched) && remove(f.id, why) {
			free += f.bytes
		}
	}
}

// jobFolder is the local folder of a job.
type jobFolder struct {
	id      string
	touched time.Time
	bytes   int64
}

// oldestFirst returns the folders in root that have only the files of a job.
func oldestFirst(root string) (all []jobFolder) {
	entries, _ := os.ReadDir(root)
	for _, e := range entries {
		if !e.IsDir() || !isID(e.Name()) {
			continue
		}
		f := jobFolder{id: e.Name()}
		files, err := os.ReadDir(filepath.Join(root, f.id))
		if err != nil || slices.ContainsFunc(files, func(e fs.DirEntry) bool { return !isOurs(e) }) {
			continue
		}
		for _, file := range append(files, e) {
			info, err := file.Info()
			if err != nil {
				continue
			}
			if info.ModTime().After(f.touched) {
				f.touched = info.ModTime()
			}
			if !info.IsDir() {
				f.bytes += info.Size()
			}
		}
		all = append(all, f)
	}
	slices.SortFunc(all, func(a, b jobFolder) int { return a.touched.Compare(b.touched) })
	return all
}
