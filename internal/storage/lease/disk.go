package lease

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"iter"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"

	"halorun/internal/files"
	"halorun/internal/sleep"
	"halorun/internal/storage"
	"halorun/internal/storage/local"
	"halorun/internal/storage/remote"
)

// Medium keeps leases. It is a *remote.Store or a Disk.
type Medium interface {
	Get(ctx context.Context, name string, limit int64) ([]byte, storage.Info, error)
	Put(ctx context.Context, name string, size int64, content storage.Content, c remote.Condition) (tag string, err error)
	Remove(ctx context.Context, names ...string) error
	Scan(ctx context.Context, prefix string, shallow bool) iter.Seq2[storage.Info, error]
	Obeys(ctx context.Context, name string, content []byte) (bool, error)
	Throttles(name string) bool
	Purge(ctx context.Context, prefix string, ours func(name string) bool)
}

// Disk keeps patient leases in a file system. It uses no file lock, which a stopped process would keep. The
// versions of FOLDER.json are the files FOLDER/1, FOLDER/2 and so on. Only one process can create the next.
type Disk struct{}

// unwritten stands for a lease whose files a crash has left empty.
const unwritten = `{"halorun_lease": 1, "holder": "0000000000000000"}`

// versions returns the versions in a folder, the latest first.
func versions(dir string) (all []int, err error) {
	files.RefreshName(dir)
	entries, err := os.ReadDir(dir)
	for _, e := range entries {
		if n, err := strconv.Atoi(e.Name()); err == nil && e.Type().IsRegular() {
			all = append(all, n)
		}
	}
	if len(all) == 0 {
		return nil, cmp.Or(err, fs.ErrNotExist)
	}
	slices.Sort(all)
	slices.Reverse(all)
	return all, err
}

func versionFile(dir string, n int) string { return filepath.Join(dir, strconv.Itoa(n)) }

// Get returns the latest content that is complete, with the tag of the latest version.
func (d Disk) Get(ctx context.Context, name string, limit int64) ([]byte, storage.Info, error) {
	dir, isLease := strings.CutSuffix(name, Suffix)
	if !isLease {
		files.RefreshName(name)
		b, err := os.ReadFile(name)
		return b, storage.Info{}, err
	}
	all, err := versions(dir)
	if err != nil {
		return nil, storage.Info{}, err
	}
	var info storage.Info
	info.Tag = strconv.Itoa(all[0])
	for _, n := range all {
		b, err := os.ReadFile(versionFile(dir, n))
		isGone := errors.Is(err, fs.ErrNotExist) || errors.Is(err, syscall.ESTALE)
		if isGone && sleep.For(ctx, Period/100) { // it has just been replaced
			return d.Get(ctx, name, limit)
		} else if err != nil || parseState(b) != nil {
			return b, info, err
		}
	}
	return []byte(unwritten), info, nil
}

func (Disk) Put(_ context.Context, name string, _ int64, content storage.Content, c remote.Condition) (string, error) {
	dir, isLease := strings.CutSuffix(name, Suffix)
	if !isLease {
		return "", cmp.Or(os.MkdirAll(filepath.Dir(name), 0o700), create(name, content))
	}
	known, _ := strconv.Atoi(c.Tag) // 0 if there is none
	if err := create(versionFile(dir, known+1), content); errors.Is(err, fs.ErrExist) {
		return "", remote.ErrCondition
	} else if err != nil {
		return "", err
	}

	all, err := versions(dir)
	if err != nil {
		return "", err
	}
	if all[0] != known+1 { // the name was free because that version is long gone
		return "", remote.ErrCondition
	}
	for _, old := range all[1:] {
		_ = os.Remove(versionFile(dir, old)) // the next write tries again
	}
	return strconv.Itoa(known + 1), nil
}

func create(path string, content storage.Content) error {
	f, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return err
	}
	for b, failed := range content {
		_, refused := f.Write(b)
		err = cmp.Or(err, failed, refused)
	}
	return cmp.Or(err, f.Close())
}

// Remove removes the folder with its lease.
func (Disk) Remove(ctx context.Context, names ...string) error {
	dir, isLease := strings.CutSuffix(names[0], Suffix)
	if !isLease {
		return local.Store{}.Remove(ctx, names...)
	}
	all, _ := versions(dir)
	for _, n := range slices.Backward(all) {
		if err := (local.Store{}).Remove(ctx, versionFile(dir, n)); err != nil {
			return err
		}
	}
	_ = os.Remove(dir) // the next holder may be in it
	return nil
}

func (Disk) Scan(ctx context.Context, prefix string, _ bool) iter.Seq2[storage.Info, error] {
	dir, start := filepath.Split(prefix)
	return local.Store{}.Find(ctx, dir, func(name string, isFolder bool) bool { return !isFolder && strings.HasPrefix(name, start) })
}

func (Disk) Obeys(context.Context, string, []byte) (bool, error) { return true, nil }
func (Disk) Throttles(string) bool                               { return false }
func (Disk) Purge(context.Context, string, func(string) bool)    {}
