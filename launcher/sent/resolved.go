package sent

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"syscall"
	"time"

	"halorun/internal/files"
	"halorun/internal/pythonenv"
)

// The head keeps what uv has resolved:
//
//	sent/resolved/SUM.json               a lock, which stays
//	sent/resolved/SUM/wheels.tar.zst     the archive of a lock, until it is unused for keptTime
const (
	resolvedName = "resolved"
	wheelsName   = "wheels.tar.zst"
)

// Resolve returns a Set with an archive for the lock's platform. Without Versions, it takes those of
// the first job with these needs and this origin. It calls building before it runs uv.
func Resolve(ctx context.Context, needs pythonenv.Needs, lock pythonenv.Lock, building func()) (*Set, error) {
	work, err := newJobFolder()
	if err != nil {
		return nil, err
	}
	defer work.remove()
	dir := filepath.Join(work.cache, resolvedName)
	sum := func(name string) string {
		return filepath.Join(dir, fmt.Sprintf("%.12x", sha256.Sum256([]byte(name))))
	}

	lock.Needs = needs.Key()
	isFree := lock.Versions == nil
	if isFree {
		lock.Origin = needs.Origin()
	}
	asked, question := lock, fmt.Sprintf("%#v", []any{lock.Needs, lock.Kind(), lock.Versions})
	lockFile := sum(fmt.Sprint(question, lock.Origin, lock.Local)) + ".json"
	if _, err := os.Stat(lockFile); err != nil && lock.Locks == "" {
		_ = os.Rename(sum(question)+".json", lockFile) // earlier releases knew no origin
	}
	var earlier pythonenv.Lock
	if text, _ := os.ReadFile(lockFile); json.Unmarshal(text, &earlier) == nil && lock.Runs(earlier.Platform) {
		lock = earlier
	}

	isStale := isFree && lock.Versions != nil && needs.HasChanged(lock)
	if _, err := os.Stat(filepath.Join(sum(lock.Name()), wheelsName)); err != nil || isStale {
		lock.Origin = asked.Origin
		building()
		draft := filepath.Join(work.path, resolvedName)
		if err := cmp.Or(os.MkdirAll(dir, 0o700), os.Mkdir(draft, 0o700)); err != nil {
			return nil, storeError(err)
		}
		err := needs.Build(ctx, &lock, work.path, filepath.Join(draft, wheelsName))
		if err != nil && isStale { // the changed package may need other versions
			lock = asked
			err = needs.Build(ctx, &lock, work.path, filepath.Join(draft, wheelsName))
		}
		if err != nil {
			return nil, err
		}
		_ = syscall.Rename(draft, sum(lock.Name())) // it replaces only an empty folder: another job may have been quicker
		text, _ := json.Marshal(lock)
		if err := files.Write(lockFile, text, 0o600); err != nil {
			return nil, storeError(err)
		}
	}

	_ = os.Chtimes(sum(lock.Name()), time.Now(), time.Now()) // scanning reports a missing folder
	entries, _ := os.ReadDir(dir)
	for _, e := range entries {
		if info, err := e.Info(); err == nil && e.IsDir() && time.Since(info.ModTime()) > keptTime {
			_ = os.RemoveAll(filepath.Join(dir, e.Name()))
		}
	}

	archive, err := ScanEnvironment(ctx, filepath.Join(sum(lock.Name()), wheelsName))
	if err != nil {
		return nil, err
	}
	env := (*Set)(nil).WithEnvironment(archive)
	env.Lock = &lock
	return env, nil
}
