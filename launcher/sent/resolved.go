package sent

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"syscall"
	"time"

	"halorun/internal/files"
	"halorun/internal/pythonenv"
)

// The head keeps what uv has resolved:
//
//	sent/resolved/SUM.json               a lock, which stays
//	sent/resolved/SUM/wheels.tar.zst     the archive of a lock, until it is unused for keptTime
//	sent/resolved/SUM/NAME               the archive of a local package, likewise
const resolvedName = "resolved"

// Resolve returns a Set with an archive for the lock's platform. Without Versions, it takes those of
// the first job with these needs and this origin. It calls building before uv fetches packages.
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
		lock.Origin, lock.Apart = needs.Origin(), true
	}
	asked, question := lock, fmt.Sprintf("%#v", []any{lock.Needs, lock.Kind(), lock.Versions})
	lockFile := sum(fmt.Sprint(question, lock.Origin, lock.Wheels)) + ".json"
	if _, err := os.Stat(lockFile); err != nil && lock.Locks == "" {
		_ = os.Rename(sum(question)+".json", lockFile) // earlier releases knew no origin
	}
	var earlier pythonenv.Lock
	if text, _ := os.ReadFile(lockFile); json.Unmarshal(text, &earlier) == nil && lock.Runs(earlier.Platform) && (isFree || earlier.Apart == lock.Apart) {
		lock = earlier
	}

	archive := func() string { return sum(lock.Name()) + pythonenv.ArchiveName }
	isMixed := !lock.Apart && pythonenv.HasLocal(archive())
	isStale := isFree && lock.Versions != nil && (isMixed || needs.HasChanged(lock))
	lock.Apart = asked.Apart
	if _, err := os.Stat(archive()); err == nil && !isStale && lock.Local != nil {
		if err := needs.BuildLocal(ctx, &lock, work.path, sum(lock.Name())); err != nil {
			return nil, err
		}
		if !isFree { // if an edit is undone, the unfinished job must find its own versions
			lockFile = work.path + "/unused.json"
		}
	}
	if _, err := os.Stat(archive()); err != nil || isStale {
		lock.Origin = asked.Origin
		building()
		draft := filepath.Join(work.path, resolvedName)
		if err := os.MkdirAll(dir, 0o700); err != nil {
			return nil, storeError(err)
		}
		err := needs.Build(ctx, &lock, work.path, draft)
		if err != nil && isFree && (isStale || lock.Local != nil) { // the changed package may need other versions
			lock = asked
			err = needs.Build(ctx, &lock, work.path, draft)
		}
		if err != nil {
			return nil, err
		}
		_ = syscall.Rename(draft, sum(lock.Name())) // it replaces only an empty folder: another job may have been quicker
	}
	if !reflect.DeepEqual(lock, earlier) {
		text, _ := json.Marshal(lock)
		if err := files.Write(lockFile, text, 0o600); err != nil {
			return nil, storeError(err)
		}
	}
	if isMixed && !isFree {
		lock.Notices = []string{"an earlier release has started this job, so its environment keeps the old local packages; after an edit, start a new job"}
	}
	return keep(ctx, lock, work.path, archive())
}

// keep returns the Set of an archive and of the local packages in the folder work. It stores those by their
// content, and removes old archives.
func keep(ctx context.Context, lock pythonenv.Lock, work, archive string) (*Set, error) {
	dir, paths := filepath.Dir(filepath.Dir(archive)), []string{archive}
	for _, name := range lock.Local {
		draft := pythonenv.LocalArchive(work, name)
		file, err := ScanEnvironment(ctx, draft)
		if err != nil {
			return nil, err
		}
		_ = syscall.Rename(filepath.Dir(draft), filepath.Join(dir, file.Sum)) // an earlier job may have stored it
		paths = append(paths, filepath.Join(dir, file.Sum, name))
	}

	var archives []File
	for _, path := range paths {
		_ = os.Chtimes(filepath.Dir(path), time.Now(), time.Now()) // scanning reports a missing folder
		file, err := ScanEnvironment(ctx, path)
		if err != nil {
			return nil, err
		}
		archives = append(archives, file)
	}

	entries, _ := os.ReadDir(dir)
	for _, e := range entries {
		if info, err := e.Info(); err == nil && e.IsDir() && time.Since(info.ModTime()) > keptTime {
			_ = os.RemoveAll(filepath.Join(dir, e.Name()))
		}
	}

	env := (*Set)(nil).WithEnvironment(archives...)
	env.Lock = &lock
	return env, nil
}
