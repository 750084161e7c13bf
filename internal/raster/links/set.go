package links

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"path"
	"slices"
	"strings"
	"sync"

	"halorun/internal/codec/zarr"
	"halorun/internal/notice"
	"halorun/internal/raster"
	"halorun/internal/storage"
	"halorun/internal/storage/anywhere"
)

// Set describes all files of an image, including the root file, as they were when the job began.
type Set struct {
	Root    string `json:"root"`
	Dir     string `json:"dir"` // the working directory, in which names in a VRT may begin
	Files   int    `json:"files"`
	Bytes   int64  `json:"bytes"`
	ModTime int64  `json:"mod_time"` // the latest, in nanoseconds
	Tiles   bool   `json:"tiles"`    // the names of files tell their places in a grid
	// Sum is a checksum of names, sizes and modification times, or ETags at addresses. Exact is about the local
	// files, and also covers what no copy shares with its original.
	Sum   string `json:"sum"`
	Exact string `json:"exact"`
	// Devices is a checksum of the files' devices, which is valid only within Boot.
	Boot    string `json:"boot"`
	Devices uint64 `json:"devices"`
	Volumes uint64 `json:"volumes"` // a checksum of volumeOf

	// Inherited is a checksum of what the groups around a Zarr state for it, or nil. Only Survey sets it.
	Inherited []byte `json:"inherited,omitempty"`

	// List is the content of a root that no store has; see raster.ListFiles. Root is then raster.ListName.
	List []byte `json:"list,omitempty"`

	// Behind has the absolute paths of the files that a Python reader names for the image.
	Behind []string `json:"behind,omitempty"`
	// BehindEach has the same for each image in a List.
	BehindEach map[string][]string `json:"behind_each,omitempty"`

	// Single says that the root is the only file, and that no reference in it is followed. Only a Partner has such a Set.
	Single bool `json:"single,omitempty"`

	// Members has the local files that describe the arrays of a Zarr's group, for hosts that cannot list it.
	Members []string `json:"members,omitempty"`

	// Partial says that the files at addresses were not listed: Sum and Bytes leave out all of them but the root.
	// An object then counts as changed if it was modified after Began, a Unix time in nanoseconds.
	Partial bool  `json:"partial,omitempty"`
	Began   int64 `json:"began,omitempty"`

	// Present has the names of the files other than the root, as a packed nameList. ChangeTime is the latest of the local
	// files.
	Present    []byte `json:"present,omitempty"`
	ChangeTime int64  `json:"change_time,omitempty"`

	// Fingerprints has those of all files, sorted, or is nil; see fingerprints.go.
	Fingerprints []byte   `json:"fingerprints,omitempty"`
	surveyed     []uint64 // the fingerprints that the survey has found

	mu        sync.Mutex
	scope     *scope // nil until it is needed
	readState readState
}

// ErrChanged means that an image has changed since the job began.
var ErrChanged = storage.ErrChanged

// Check returns storage.ErrUnseen if there are fewer files, and ErrChanged if they differ in another way. s may be nil.
func (s *Set) Check(ctx context.Context, from storage.Store) error {
	if s == nil {
		return nil
	}
	_, err := s.check(ctx, from)
	return err
}

// check compares the files with the survey, and returns a Set of them as they are now.
func (s *Set) check(ctx context.Context, from storage.Store) (*Set, error) {
	now, err := s.summarise(s.summed(ctx, from))
	switch {
	case err != nil || now.Sum == s.Sum:
		return now, err
	case s.Single && now.Files == 0:
		return nil, storage.ErrUnseen
	case s.Single:
		return nil, ErrChanged
	case now.Files < s.Files:
		const text = "only %d of its %d files can be found now; resume the job when the others are back"
		return nil, notice.Because(storage.ErrUnseen, text, now.Files, s.Files)
	}
	now.Partial = s.Partial
	return nil, fmt.Errorf("%s: %w", now.Change(ctx, from, s.Files, s.ModTime), ErrChanged)
}

// HadSum reports whether sum is the Sum that an earlier release would compute for the present files of a Zarr. Release
// 1327e39 counted those in its folder, and none outside it. Those up to a34f5ea left out the coordinates of time.
func (s *Set) HadSum(ctx context.Context, from storage.Store, sum string) bool {
	now, err := s.scopeIn(ctx, from)
	if err != nil || !slices.Contains(zarr.RootFiles, path.Base(s.Root)) {
		return false
	}
	folder, _ := path.Split(s.Root)
	timeless := now.Scope
	timeless.Folders = slices.DeleteFunc(slices.Clone(now.Folders), func(other string) bool {
		return other != folder && zarr.IsTime(path.Base(other))
	})
	return slices.ContainsFunc([]raster.Scope{{Names: []string{s.Root}, Folders: []string{folder}, Takes: now.Takes}, timeless}, func(old raster.Scope) bool {
		former := &Set{Root: s.Root, Partial: s.Partial, scope: &scope{Scope: old}}
		former, err := former.summarise(former.summed(ctx, from))
		return err == nil && former.Sum == sum
	})
}

// Change says how the files differ from an earlier Set with the given Files and ModTime.
func (s *Set) Change(ctx context.Context, from storage.Store, files int, modTime int64) string {
	for f, err := range s.summed(ctx, from) {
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
// root file. Copies do not count, since their content may differ; Fetch compares them one by one. An address is the
// same for all hosts. With Fingerprints it looks only at a sample, and opening any other copy
// fails.
func (s *Set) IsHere(ctx context.Context, from storage.Store) bool {
	if s.Fingerprints != nil {
		return s.readState.sampled.Load() || s.seemsHere(ctx, from)
	}
	key := [3]any{from, s.Root, s.Exact}
	if same, ok := verdicts.Load(key); ok {
		return same.(bool)
	}
	now, err := s.summarise(s.Local(ctx, from))
	same := err == nil && now.Exact == s.Exact && s.mayShareDisks(now)
	if err == nil {
		verdicts.Store(key, same)
	}
	return same
}

// Open opens the root file as a storage.Linker.
func (s *Set) Open(ctx context.Context, from storage.Store) (storage.File, error) {
	o, err := s.openRoot(ctx, from)
	if err != nil {
		return storage.File{}, err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.scope == nil {
		if _, err := s.readScope(ctx, from, o); err != nil {
			o.Close()
			return storage.File{}, err
		}
	}
	return s.linked(ctx, o, confined{pinned{s, from}}), nil
}

// linked returns the open root file as a storage.Linker, unless it is Single.
func (s *Set) linked(ctx context.Context, root storage.Object, from storage.Opener) storage.File {
	if !s.Single {
		root = storage.LinkedIn(s.Dir, root, from, s.Root)
	}
	return storage.File{Context: ctx, Object: root}
}

func (s *Set) openRoot(ctx context.Context, from storage.Opener) (storage.Object, error) {
	if s.List != nil {
		return ListRoot(s.List), nil
	}
	o, err := from.Open(ctx, s.Root)
	storage.Pin(o)
	return o, err
}

// ListRoot returns the root with the content of Set.List.
func ListRoot(list []byte) storage.Object {
	return anywhere.InMemory(list, storage.Info{Name: raster.ListName, Size: int64(len(list))})
}

// Names returns a name of the image that is the given one, or lies in the given folder, or "" if there is none.
// It sends no request, so it is for addresses, which have no other names. folder is "" or ends with a slash.
func (s *Set) Names(ctx context.Context, from storage.Store, name, folder string) string {
	scope, err := s.scopeIn(ctx, from)
	if err != nil {
		return ""
	} else if within(scope, name, scope.counts) {
		return name
	}
	for _, own := range slices.Concat(scope.Names, scope.Folders) {
		if folder != "" && strings.HasPrefix(own, folder) {
			return own
		}
	}
	return ""
}

// confined opens only the files of an image.
type confined struct{ pinned }

func (c confined) Open(ctx context.Context, name string) (storage.Object, error) {
	return c.Load(ctx, name, 0)
}

func (c confined) Load(ctx context.Context, name string, most int64) (storage.Object, error) {
	if err := c.allow(ctx, name); err != nil {
		return nil, err
	}
	if slices.Contains(c.set.scope.Around, name) && !c.set.had(name) { // the survey knows no version of it
		return storage.Load(ctx, c.store, name, most)
	}
	return c.pinned.Load(ctx, name, most)
}

// FilesOf implements storage.Bundler.
func (c confined) FilesOf(image string) ([]string, int64) {
	if isPath(image) {
		return nil, 0
	}
	if c.set.List != nil {
		return c.set.filesOf(image)
	}
	return slices.Clone(c.set.scope.Names), c.set.Bytes // a Partial Set has not listed them
}

// filesOf returns the further files of the image of the Set, or of one in its List.
func (s *Set) filesOf(image string) ([]string, int64) {
	if s.List == nil {
		return slices.Collect(namesIn(s.Present)), s.Bytes
	}
	names, known := s.BehindEach[image]
	if !known { // it is the target of a symbolic link
		names = s.Behind
	}
	names = slices.Clone(names)
	if s.Tiles { // it may be a Zarr
		for name := range namesIn(s.Present) {
			if storage.IsBelow(name, image) {
				names = append(names, name)
			}
		}
	}
	return names, 0
}

// Find implements storage.Walker.
func (c confined) Find(ctx context.Context, folder string, takes func(string, bool) bool) iter.Seq2[storage.Info, error] {
	if w, ok := c.store.(storage.Walker); ok {
		return w.Find(ctx, folder, takes)
	}
	return func(yield func(storage.Info, error) bool) { yield(storage.Info{}, errors.ErrUnsupported) }
}

func (c confined) allow(ctx context.Context, name string) error {
	scope, err := c.set.scopeIn(ctx, c.store)
	if err == nil && !within(scope, name, scope.Takes) && !slices.Contains(scope.Around, name) {
		err = fmt.Errorf("%s cannot be a file of this image", name)
	}
	return err
}

// within reports whether the scope has a file with the given name, if takes chooses those in its folders.
func within(scope *scope, name string, takes func(string, bool) bool) bool {
	if _, listed := slices.BinarySearch(scope.Names, name); listed {
		return true
	}
	i := scope.folderOf(name)
	if i < 0 {
		return false
	}
	below := name[len(scope.Folders[i]):]
	parts := strings.Split(path.Clean(below), "/")
	for i, part := range parts {
		if part == "" || !takes(part, i < len(parts)-1) {
			return false
		}
	}
	return !strings.Contains("/"+below+"/", "/../")
}
