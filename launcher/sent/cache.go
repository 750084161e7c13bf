package sent

import (
	"cmp"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"halorun/internal/files"
	"halorun/internal/notice"
	"halorun/internal/platform"
	"halorun/internal/readable"
)

const (
	// Content that no job uses stays for keptTime, and up to keptBytes.
	keptTime  = 7 * 24 * time.Hour
	keptBytes = 16 << 30
	// A job locks its folder, and touches it since other hosts may not see the lock. A folder that is neither
	// locked nor touched for abandonedTime belongs to an agent that was killed.
	touchEvery    = 5 * time.Minute
	abandonedTime = time.Hour

	jobPrefix = "job-"
	lockName  = "lock"
)

// caches returns the possible folders of the cache, in order of preference. Nodes and containers often have no
// writable home folder.
func caches() (all []string) {
	if dir, err := platform.CacheFolder(); err == nil {
		all = append(all, filepath.Join(dir, "halorun", "sent"))
	}
	temp, _ := platform.Abs(os.TempDir()) // "" fails later
	return append(all, filepath.Join(temp, fmt.Sprintf("halorun-sent-%d", os.Getuid())))
}

// jobFolder holds what one job needs on one host. It lies in the cache, so that it can have hard links to content.
type jobFolder struct {
	cache, path string
	lock        *os.File
	touching    *time.Timer
}

func newJobFolder() (*jobFolder, error) {
	var first error
	for _, cache := range caches() {
		j := &jobFolder{cache: cache}
		err := j.create()
		if err == nil {
			return j, nil
		}
		first = cmp.Or(first, err)
	}
	return nil, storeError(first)
}

func (j *jobFolder) create() (err error) {
	if err := files.MakePrivate(j.cache); err != nil {
		return err
	}
	if j.path, err = os.MkdirTemp(j.cache, jobPrefix); err != nil {
		return err
	}
	if j.lock, err = os.Create(filepath.Join(j.path, lockName)); err != nil {
		_ = os.Remove(j.path) // err says more
		return err
	}
	_ = platform.Lock(j.lock) // touching is enough for a job that is not suspended
	j.touching = time.AfterFunc(touchEvery, j.touch)
	return nil
}

func (j *jobFolder) touch() {
	if now := time.Now(); os.Chtimes(j.path, now, now) == nil {
		j.touching.Reset(touchEvery)
	}
}

func (j *jobFolder) remove() {
	j.touching.Stop()
	platform.Unlock(j.lock)
	_ = os.RemoveAll(j.path) // a later job removes the rest
}

// evict prunes the cache, and returns an error unless so many bytes fit into it.
func (j *jobFolder) evict(bytes int64) error {
	var free int64
	for _, kept := range []int64{keptBytes, 0} {
		prune(j.cache, kept, time.Now())
		disk, _ := platform.DiskAt(j.path)
		if disk.Size == 0 { // writing will tell
			return nil
		}
		if free = disk.Free; free >= bytes {
			return nil
		}
	}
	return storeError(fmt.Errorf("they need %s, but %s has %s free", readable.Bytes(float64(bytes)), j.cache, readable.Bytes(float64(free))))
}

// StoreError says that a host cannot keep the files, wherever they come from.
type StoreError struct{ Err error }

func (e *StoreError) Error() string { return e.Words().String() }

func (e *StoreError) Words() notice.Text {
	return notice.Textf("cannot store the files of option send or option python-env: %v; %s", e.Err, storeRemedy)
}

const storeRemedy = "free some space, or set XDG_CACHE_HOME on the host to another folder"

func (e *StoreError) Unwrap() error { return e.Err }

// storeError returns nil for nil.
func storeError(err error) error {
	if err == nil {
		return nil
	}
	return &StoreError{err}
}

// Prune removes old content and abandoned folders of jobs from this host.
func Prune() {
	for _, cache := range caches() {
		if files.IsPrivate(cache) == nil {
			prune(cache, maxBytes, time.Now()) // evict keeps less, once a job has linked its own content
		}
	}
}

// prune keeps the unused content that was used last, up to kept bytes. Errors leave files for the next time.
func prune(cache string, kept int64, now time.Time) {
	entries, _ := os.ReadDir(cache)
	var unused []fs.FileInfo
	for _, e := range slices.Backward(entries) { // jobs come first, since their links count as use
		path := filepath.Join(cache, e.Name())
		info, err := e.Info()
		if e.IsDir() { // a job on another host may have touched it
			info, err = files.Lstat(path)
		}
		switch {
		case err != nil, e.Name() == pythonName, e.Name() == resolvedName:
		case !strings.HasPrefix(e.Name(), jobPrefix):
			if info.Sys().(*syscall.Stat_t).Nlink == 1 {
				unused = append(unused, info)
			}
		case now.Sub(info.ModTime()) > abandonedTime && !isLocked(filepath.Join(path, lockName)):
			_ = os.RemoveAll(path)
		}
	}
	defer pruneEnvironments(cache, int(min(kept, keptEnvironments)), now)
	slices.SortFunc(unused, func(a, b fs.FileInfo) int { return lastUse(b).Compare(lastUse(a)) })
	for _, info := range unused {
		if kept -= info.Size(); kept < 0 || now.Sub(lastUse(info)) > keptTime {
			_ = os.Remove(filepath.Join(cache, info.Name()))
		}
	}
}

// lastUse returns when a job has last made or removed its link to a file.
func lastUse(info fs.FileInfo) time.Time { return platform.ChangeTime(info) }

func isLocked(path string) bool {
	f, err := os.Open(path)
	if err != nil {
		return false
	}
	defer f.Close()
	return platform.IsLocked(f)
}
