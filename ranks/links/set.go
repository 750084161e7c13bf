package links

import (
	"context"
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"fmt"
	"io/fs"
	"iter"
	"os"
	"path"
	"slices"
	"strings"
	"sync"

	"halorun/ranks/raster"
	"halorun/ranks/storage"
)

// Set describes all files of a picture, including the root file, as they were when the job began.
type Set struct {
	Root    string `json:"root"`
	Dir     string `json:"dir"` // the working directory, in which names in a VRT may begin
	Files   int    `json:"files"`
	Bytes   int64  `json:"bytes"`
	ModTime int64  `json:"mod_time"` // the latest, in nanoseconds
	Tiles   bool   `json:"tiles"`    // the names of files tell their places in a grid
	// Sum is a checksum of names, sizes and modification times. Exact also covers what no copy shares with
	// its original.
	Sum   string `json:"sum"`
	Exact string `json:"exact"`
	// Devices is a checksum of the files' devices, which is valid only within Boot.
	Boot    string `json:"boot"`
	Devices uint64 `json:"devices"`

	mu    sync.Mutex
	scope *raster.Scope // with whole names, sorted; nil until it is needed
}

// Survey describes the picture with the given root file. It opens only that file. The Set is nil if the
// picture's format refers to no others.
func Survey(ctx context.Context, from storage.Store, root string) (*Set, error) {
	s := &Set{Root: root}
	s.Dir, _ = os.Getwd() // only a name that needs it reports the error
	if scope, err := s.scopeIn(ctx, from); scope == nil {
		return nil, err
	}
	return s.again(ctx, from)
}

// scopeIn returns the picture's scope, or nil if it has none.
func (s *Set) scopeIn(ctx context.Context, from storage.Store) (*raster.Scope, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.scope != nil {
		return s.scope, nil
	}
	o, err := from.Open(ctx, s.Root)
	if err != nil {
		return nil, err
	}
	defer o.Close()
	scope, err := raster.ScopeOf(storage.File{Context: ctx, Object: storage.LinkedIn(s.Dir, o, from, s.Root)})
	if scope == nil && err == nil && s.Files > 0 {
		err = ErrChanged
	}
	if scope == nil || err != nil {
		return nil, err
	}
	for i, name := range scope.Names {
		scope.Names[i] = storage.Beside(s.Root, name)
	}
	scope.Names = slices.Compact(slices.Sorted(slices.Values(append(scope.Names, s.Root))))
	scope.Folder = storage.Beside(s.Root, scope.Folder)
	s.scope = scope
	return scope, nil
}

// All yields the files that exist now, always in the same order.
func (s *Set) All(ctx context.Context, from storage.Store) iter.Seq2[storage.Info, error] {
	return func(yield func(storage.Info, error) bool) {
		scope, err := s.scopeIn(ctx, from)
		finder, ok := from.(storage.Finder)
		if err == nil && !ok {
			err = errors.New("this store cannot hold pictures of many files")
		}
		if err != nil {
			yield(storage.Info{}, err)
			return
		}
		for _, name := range scope.Names {
			// Reading reports a source that is unavailable, if the job needs it.
			if info, err := finder.Describe(ctx, name); err == nil && !yield(info, nil) {
				return
			} else if ctx.Err() != nil {
				yield(storage.Info{}, context.Cause(ctx))
				return
			}
		}
		if scope.Takes == nil {
			return
		}
		for info, err := range finder.Find(ctx, scope.Folder, scope.Takes) {
			if info.Name != s.Root && !yield(info, err) {
				return
			}
		}
	}
}

// again describes the files as they are now.
func (s *Set) again(ctx context.Context, from storage.Store) (*Set, error) {
	now, sum, exact := &Set{Root: s.Root, Dir: s.Dir}, sha256.New(), sha256.New()
	folder, _ := path.Split(s.Root)
	var b []byte
	for f, err := range s.All(ctx, from) {
		if err != nil {
			return nil, err
		}
		now.Files, now.Bytes, now.ModTime = now.Files+1, now.Bytes+f.Size, max(now.ModTime, f.ModTime)
		now.Boot, now.Devices = f.Boot, now.Devices*1000003+f.Device
		b = append(append(b[:0], strings.TrimPrefix(f.Name, folder)...), 0)
		b = binary.LittleEndian.AppendUint64(binary.LittleEndian.AppendUint64(b, uint64(f.Size)), uint64(f.ModTime))
		sum.Write(b)
		exact.Write(binary.LittleEndian.AppendUint64(binary.LittleEndian.AppendUint64(b, f.Inode), uint64(f.ChangeTime)))
	}
	now.Sum, now.Exact = hex.EncodeToString(sum.Sum(nil)[:16]), hex.EncodeToString(exact.Sum(nil)[:16])
	now.scope, now.Tiles = s.scope, s.scope.Takes != nil
	return now, nil
}

// ErrChanged means that a picture has changed since the job began.
var ErrChanged = storage.ErrChanged

// Check returns ErrChanged if a file was changed, added or removed. s may be nil.
func (s *Set) Check(ctx context.Context, from storage.Store) error {
	if s == nil {
		return nil
	}
	now, err := s.again(ctx, from)
	if err != nil || now.Sum == s.Sum {
		return err
	}
	return fmt.Errorf("%s: %w", now.Change(ctx, from, s.Files, s.ModTime), ErrChanged)
}

// Change says how the files differ from an earlier Set with the given Files and ModTime.
func (s *Set) Change(ctx context.Context, from storage.Store, files int, modTime int64) string {
	for f, err := range s.All(ctx, from) {
		if err == nil && f.ModTime > modTime {
			return fmt.Sprintf("its file %s is new or was modified", f.Name)
		}
	}
	if files != s.Files {
		return fmt.Sprintf("it had %d files, now it has %d", files, s.Files)
	}
	return "one of its files has another name, size or modification time"
}

// verdicts has the results of IsHere, since the pages of a stack and the epochs of a job ask again.
var verdicts sync.Map

// IsHere reports whether a store has the very files that were surveyed, and no others. It opens none but the
// root file. Copies do not count, since their content may differ; Fetch compares them one by one.
func (s *Set) IsHere(ctx context.Context, from storage.Store) bool {
	key := [3]any{from, s.Root, s.Exact}
	if same, ok := verdicts.Load(key); ok {
		return same.(bool)
	}
	now, err := s.again(ctx, from)
	same := err == nil && now.Exact == s.Exact && (now.Boot != s.Boot || now.Devices == s.Devices)
	if err == nil {
		verdicts.Store(key, same)
	}
	return same
}

// Open opens the root file as a storage.Linker.
func (s *Set) Open(ctx context.Context, from storage.Store) (storage.File, error) {
	files := confined{s, from}
	o, err := files.Open(ctx, s.Root)
	if err != nil {
		return storage.File{}, err
	}
	return storage.File{Context: ctx, Object: storage.LinkedIn(s.Dir, o, files, s.Root)}, nil
}

// confined opens only the files of a picture.
type confined struct {
	set   *Set
	store storage.Store
}

func (c confined) Open(ctx context.Context, name string) (storage.Object, error) {
	scope, err := c.set.scopeIn(ctx, c.store)
	if err != nil {
		return nil, err
	}
	if !within(scope, name) {
		return nil, fmt.Errorf("%s cannot be a file of this picture", name)
	}
	o, err := c.store.Open(ctx, name)
	if finder, ok := c.store.(storage.Finder); ok && errors.Is(err, fs.ErrNotExist) && name != c.set.Root {
		// Without this, a host that has lost its mount would take all chunks for empty.
		if _, err := finder.Describe(ctx, c.set.Root); err != nil && ctx.Err() == nil {
			return nil, fmt.Errorf("%s has disappeared: %w", c.set.Root, ErrChanged)
		}
	}
	return o, err
}

// within reports whether Set.All would yield a file with the given name.
func within(scope *raster.Scope, name string) bool {
	if _, listed := slices.BinarySearch(scope.Names, name); listed {
		return true
	}
	below, ok := strings.CutPrefix(name, scope.Folder)
	if !ok || scope.Takes == nil {
		return false
	}
	parts := strings.Split(path.Clean(below), "/")
	for i, part := range parts {
		if part == "" || !scope.Takes(part, i < len(parts)-1) {
			return false
		}
	}
	return !strings.Contains("/"+below+"/", "/../")
}
