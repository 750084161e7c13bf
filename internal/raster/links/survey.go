package links

import (
	"context"
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"iter"
	"math"
	"path"
	"slices"
	"strings"
	"syscall"
	"time"

	"halorun/internal/codec/zarr"
	"halorun/internal/platform"
	"halorun/internal/raster"
	"halorun/internal/storage"
	"halorun/internal/worker"
)

// Survey describes the image with the given root file. It opens only that file, the VRTs in a VRT, and the groups
// around a Zarr. The Set is nil if the image's format refers to no others, and nothing is given for Set.Behind.
func Survey(ctx context.Context, from storage.Store, root string, behind ...string) (*Set, error) {
	s, err := DescribeFiles(ctx, from, root, behind...)
	if err != nil {
		return nil, err
	}
	if s, err = s.Extend(ctx, from, math.MaxInt); s == nil || err != nil {
		return nil, err
	}
	for _, name := range s.scope.Around {
		if isPath(name) || path.Base(name) == path.Base(root) { // the other version of Zarr is not worth a request
			s.inherit(ctx, from, name)
		}
	}
	return s, nil
}

// inherit adds the file of a group to Inherited. Reading reports a group that is needed and unavailable.
func (s *Set) inherit(ctx context.Context, from storage.Store, name string) {
	f, err := storage.Open(ctx, from, name)
	if err != nil {
		return
	}
	defer f.Close()
	info, _ := f.Stat()
	if text := zarr.Inheritable(io.NewSectionReader(f, 0, info.Size)); text != "" {
		sum := sha256.Sum256(append(s.Inherited, text...))
		s.Inherited = sum[:]
	}
}

// DescribeFiles returns the Set of an image's files, without a request for any address but the
// root's. If there are others, the Set is Partial.
func DescribeFiles(ctx context.Context, from storage.Store, root string, behind ...string) (*Set, error) {
	return (&Set{Root: root, Behind: behind, Partial: true}).describeFiles(ctx, from)
}

// DescribeList returns the Set of the files in a result of raster.ListFiles, and of those that a
// reader names for their images. reader may be nil. The Set may be Partial.
func DescribeList(ctx context.Context, from storage.Store, list []byte, reader *worker.Reader, images []string) (*Set, error) {
	s := &Set{Root: raster.ListName, List: list, BehindEach: make(map[string][]string), Partial: true}
	for _, image := range images {
		behind, err := reader.Behind(ctx, image)
		if err != nil {
			return nil, err
		}
		s.Behind, s.BehindEach[image] = append(s.Behind, behind...), behind
	}
	if s.Behind == nil {
		s.BehindEach = nil
	}
	return s.describeFiles(ctx, from)
}

func (s *Set) describeFiles(ctx context.Context, from storage.Store) (*Set, error) {
	s.Dir, _ = platform.Abs(".") // only a name that needs it reports the error
	began := time.Now()
	scope, err := s.scopeIn(ctx, from)
	if scope == nil {
		return nil, err
	}
	now, err := s.summarise(s.Local(ctx, from))
	if err != nil {
		return nil, err
	}
	if scope.root.Tag != "" { // which pins the root without a request
		now, _ = s.summarise(func(yield func(storage.Info, error) bool) { yield(scope.root, nil) })
	}
	if now.Partial = !s.Single && slices.ContainsFunc(scope.Names, storage.IsAddress); now.Partial {
		now.Began = began.UnixNano()
	}
	return now, nil
}

// Extend returns a Set of all files, unless that takes a listing of more than most files, or one that is impossible.
// s may be nil.
func (s *Set) Extend(ctx context.Context, from storage.Store, most int) (*Set, error) {
	if s == nil || !s.Partial || s.Tiles && storage.IsWeb(s.Root) {
		return s, nil
	}
	scope, err := s.scopeIn(ctx, from)
	if err != nil || len(scope.Names) > most/storage.DescribeCost {
		return s, err
	}
	seen, changed := 0, false
	now, err := s.summarise(func(yield func(storage.Info, error) bool) {
		for f, err := range s.All(ctx, from) {
			changed = changed || f.Name == s.Root && f.Tag != scope.root.Tag
			seen++
			if !yield(f, err) || seen > most {
				return
			}
		}
	})
	switch {
	case s.Tiles && errors.Is(err, fs.ErrPermission): // the user may read, but not list
		return s, nil
	case err != nil:
		return nil, err
	case changed:
		return nil, ErrChanged
	case seen > most:
		s.Bytes = now.Bytes
		return s, nil
	}
	return now, nil
}

func isPath(name string) bool { return !storage.IsAddress(name) }

// scope is a raster.Scope with whole names, sorted.
type scope struct {
	raster.Scope
	root storage.Info // as it was read
}

// folderOf returns the index of the innermost folder in which a name lies, or -1.
func (s *scope) folderOf(name string) int {
	for end := len(name); end >= 0; {
		end = strings.LastIndexByte(name[:end], '/')
		if i, found := slices.BinarySearch(s.Folders, name[:end+1]); found {
			return i
		}
	}
	return -1
}

// counts reports whether a name belongs to the image: Takes accepts it, and it is not the
// ForeignFolder.
func (s *scope) counts(name string, folder bool) bool {
	return s.Takes(name, folder) && !(folder && name == s.ForeignFolder)
}

// mostMembers limits Set.Members.
const mostMembers = 1 << 14

// describesMember reports whether a file has the metadata of an array that lies directly in a
// Zarr's group. Set.Members lists such files.
func (s *scope) describesMember(name string) bool {
	folder, file := path.Split(name)
	if s.ForeignFolder != "" || file != "zarr.json" && file != ".zarray" {
		return false
	}
	group, _ := path.Split(strings.TrimSuffix(folder, "/"))
	_, found := slices.BinarySearch(s.Folders, group)
	return found
}

// scopeIn returns the image's scope, or nil if it has none.
func (s *Set) scopeIn(ctx context.Context, from storage.Store) (*scope, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.scope != nil {
		return s.scope, nil
	}
	o, err := s.openRoot(ctx, from)
	if err != nil {
		return nil, err
	}
	defer o.Close()
	return s.readScope(ctx, from, o)
}

// readScope finds the files and folders to which an open root file refers. s.mu must be held.
func (s *Set) readScope(ctx context.Context, from storage.Store, root storage.Object) (*scope, error) {
	found, err := s.references(ctx, from, root)
	if found == nil && err == nil && s.Files > 0 {
		err = ErrChanged
	}
	if found == nil || err != nil {
		return nil, err
	}
	whole := &scope{Names: append([]string{s.Root}, s.Behind...), Takes: found.Takes, ForeignFolder: found.ForeignFolder, Confined: map[string]bool{}}
	for _, name := range found.Given {
		if err := storage.Admit(from, name); err != nil {
			return nil, err
		}
	}
	for _, link := range found.Names {
		name, err := storage.Resolve(s.Root, link)
		if err != nil {
			return nil, err
		}
		whole.Names = append(whole.Names, name)
		if found.Confined[link] {
			whole.Confined[name] = true
		}
	}
	whole.Names = slices.Compact(slices.Sorted(slices.Values(whole.Names)))
	for _, link := range found.Around {
		name, _ := storage.Resolve(s.Root, link) // the format has checked it
		whole.Around = append(whole.Around, name)
	}
	for _, link := range found.Folders {
		folder, err := storage.Resolve(s.Root, link)
		if err != nil {
			return nil, err
		}
		whole.Folders = append(whole.Folders, folder)
	}
	whole.Folders = slices.Compact(slices.Sorted(slices.Values(whole.Folders)))
	if whole.root, err = root.Stat(ctx); err != nil {
		return nil, err
	}
	s.scope = whole
	return whole, nil
}

// references returns the scope that an open root file names, or nil.
func (s *Set) references(ctx context.Context, from storage.Store, root storage.Object) (*raster.Scope, error) {
	if s.Single {
		return new(raster.Scope), nil
	}
	f := s.linked(ctx, storage.Lend(root), from)
	defer f.Close()
	found, err := raster.ScopeOf(f)
	if len(s.Behind) > 0 && (found == nil || err != nil) { // only the reader knows the format
		return new(raster.Scope), nil
	}
	return found, err
}

// All yields the files that exist now, always in the same order. Chunks and tiles on the web are left out.
func (s *Set) All(ctx context.Context, from storage.Store) iter.Seq2[storage.Info, error] {
	return s.files(ctx, from, func(string) bool { return true })
}

// Local yields the existing files that have local paths rather than addresses.
func (s *Set) Local(ctx context.Context, from storage.Store) iter.Seq2[storage.Info, error] {
	return s.files(ctx, from, isPath)
}

// summed yields the existing files that Sum covers.
func (s *Set) summed(ctx context.Context, from storage.Store) iter.Seq2[storage.Info, error] {
	return s.files(ctx, from, func(name string) bool { return !s.Partial || name == s.Root || isPath(name) })
}

// files yields the existing files for the names and folders that wanted accepts.
func (s *Set) files(ctx context.Context, from storage.Store, wanted func(name string) bool) iter.Seq2[storage.Info, error] {
	return func(yield func(storage.Info, error) bool) {
		scope, err := s.scopeIn(ctx, from)
		finder, ok := from.(storage.Finder)
		if err == nil && !ok {
			err = errors.New("this store cannot hold images of many files")
		}
		if err != nil {
			yield(storage.Info{}, err)
			return
		}
		names := slices.DeleteFunc(slices.Clone(scope.Names), func(name string) bool { return !wanted(name) })
		// Reading reports a source that is unavailable, if the job needs it.
		for info, err := range storage.Existing(ctx, finder, names, scope.Confined) {
			if !yield(info, err) || err != nil {
				return
			}
		}
		for _, folder := range scope.Folders {
			if !wanted(folder) {
				continue
			}
			for info, err := range finder.Find(ctx, folder, scope.counts) {
				if errors.Is(err, errors.ErrUnsupported) && !errors.As(err, new(syscall.Errno)) { // this store never lists
					break
				}
				if info.Name != s.Root && !yield(info, inFolder(folder, err)) || err != nil {
					return
				}
			}
		}
	}
}

// inFolder makes an error name the file or folder below folder that it is about, since raster.InputError would take it
// for one of the root. err may be nil.
func inFolder(folder string, err error) error {
	var system *fs.PathError
	if !errors.As(err, &system) {
		return err
	}
	name, below := strings.CutPrefix(system.Path, folder)
	if !below || name == "" {
		return err
	}
	return fmt.Errorf("cannot %s %s: %w", system.Op, name, system.Err)
}

// summarise returns a Set of the given files. The scope must be known unless they begin with an error.
func (s *Set) summarise(files iter.Seq2[storage.Info, error]) (*Set, error) {
	now := &Set{Root: s.Root, Dir: s.Dir, List: s.List, Behind: s.Behind, BehindEach: s.BehindEach, Single: s.Single}
	sum, exact := sha256.New(), sha256.New()
	folder, _ := path.Split(s.Root)
	var b []byte
	var names nameList
	for f, err := range files {
		if err != nil {
			return nil, err
		}
		now.Files, now.Bytes, now.ModTime = now.Files+1, now.Bytes+f.Size, max(now.ModTime, f.ModTime)
		now.ChangeTime = max(now.ChangeTime, f.ChangeTime)
		if f.Name != s.Root {
			names.add(f.Name)
		}
		if isPath(f.Name) && s.scope.describesMember(f.Name) && len(now.Members) < mostMembers {
			now.Members = append(now.Members, f.Name)
		}
		b = binary.LittleEndian.AppendUint64(append(append(b[:0], strings.TrimPrefix(f.Name, folder)...), 0), uint64(f.Size))
		if f.Tag != "" {
			sum.Write(append(append(b, f.Tag...), 0))
			continue
		}
		if now.Files <= mostFingerprints {
			now.surveyed = append(now.surveyed, fingerprint(f.Name, f))
		}
		now.Boot, now.Devices = f.Boot, now.Devices*1000003+f.Device
		now.Volumes = now.Volumes*1000003 + volumeOf(f.Name, f.Device)
		b = binary.LittleEndian.AppendUint64(b, uint64(f.ModTime))
		sum.Write(b)
		exact.Write(binary.LittleEndian.AppendUint64(binary.LittleEndian.AppendUint64(b, f.Inode), uint64(f.ChangeTime)))
	}
	now.Sum, now.Exact = hex.EncodeToString(sum.Sum(nil)[:16]), hex.EncodeToString(exact.Sum(nil)[:16])
	now.Present = names.pack()
	now.scope, now.Tiles = s.scope, s.scope.Takes != nil
	return now, nil
}
