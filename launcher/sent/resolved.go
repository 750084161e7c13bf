package sent

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"reflect"
	"slices"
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
//	sent/resolved/SUM.built              a lock's local packages, and their sources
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
	builtFile := func() string { return sum(lock.Name()+needs.Places()) + ".built" }
	built := readBuilt(ctx, builtFile(), lock)
	if _, err := os.Stat(archive()); err == nil && !isStale && built == nil && (lock.Local != nil || lock.Partial != "") {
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
		if err := buildEnvironment(ctx, needs, &lock, asked, work.path, sum, isStale); err != nil {
			return nil, err
		}
	}
	if lock.Sources != nil {
		if built, err = storeBuilt(ctx, builtFile(), lock, work.path); err != nil {
			return nil, err
		}
	}
	lock.Sources = nil // they are not stored
	if !reflect.DeepEqual(lock, earlier) {
		text, _ := json.Marshal(lock)
		if err := files.Write(lockFile, text, 0o600); err != nil {
			return nil, storeError(err)
		}
	}
	if isMixed && !isFree {
		lock.Notices = []string{"an earlier release has started this job, so its environment keeps the old local packages; after an edit, start a new job"}
	}
	if lock.Partial != "" {
		lock.Notices = append(lock.Notices, lock.Partial)
	}
	return keep(ctx, lock, append([]string{archive()}, cmp.Or(built, new(localBuild)).Archives...))
}

// buildEnvironment builds a lock in the folder work, and stores it where place says. If a free choice of versions is stale,
// or has local packages, which may need other versions after a change, it falls back on the lock that was asked for.
func buildEnvironment(ctx context.Context, needs pythonenv.Needs, lock *pythonenv.Lock, asked pythonenv.Lock, work string,
	place func(name string) string, isStale bool,
) error {
	draft := filepath.Join(work, resolvedName)
	if err := os.MkdirAll(filepath.Dir(place("")), 0o700); err != nil {
		return storeError(err)
	}
	err := needs.Build(ctx, lock, work, draft)
	if err != nil && asked.Versions == nil && (isStale || lock.Local != nil) {
		*lock = asked
		err = needs.Build(ctx, lock, work, draft)
	}
	if err == nil {
		_ = syscall.Rename(draft, place(lock.Name())) // it replaces only an empty folder: another job may have been quicker
	}
	return err
}

// localBuild is the result of building the local packages of a lock.
type localBuild struct {
	Sources  []pythonenv.Source
	Archives []string
	Versions map[string]string // of the lock
}

// readBuilt returns nil unless the build in a file is that of the lock, and building again would give the same.
func readBuilt(ctx context.Context, file string, lock pythonenv.Lock) *localBuild {
	b := new(localBuild)
	text, _ := os.ReadFile(file)
	if json.Unmarshal(text, b) != nil || !maps.Equal(b.Versions, lock.Versions) {
		return nil
	}
	for _, archive := range b.Archives {
		if _, err := os.Stat(archive); err != nil {
			return nil
		}
	}
	if slices.ContainsFunc(b.Sources, func(s pythonenv.Source) bool { return !s.IsCurrent(ctx) }) {
		return nil
	}
	return b
}

// storeBuilt stores the local packages in the folder work by their content, and notes them in a file.
func storeBuilt(ctx context.Context, file string, lock pythonenv.Lock, work string) (*localBuild, error) {
	b := &localBuild{Sources: lock.Sources, Versions: lock.Versions}
	for _, name := range lock.Local {
		draft := pythonenv.LocalArchive(work, name)
		scanned, err := ScanEnvironment(ctx, draft)
		if err != nil {
			return nil, err
		}
		folder := filepath.Join(filepath.Dir(file), scanned.Sum)
		_ = syscall.Rename(filepath.Dir(draft), folder) // an earlier job may have stored it
		b.Archives = append(b.Archives, filepath.Join(folder, name))
	}
	text, _ := json.Marshal(b)
	_ = files.Write(file, text, 0o600) // otherwise the next job builds again
	return b, nil
}

// keep returns the Set of some archives, and removes old ones.
func keep(ctx context.Context, lock pythonenv.Lock, paths []string) (*Set, error) {
	dir := filepath.Dir(filepath.Dir(paths[0]))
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
