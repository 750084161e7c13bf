package job

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"

	"golang.org/x/sync/errgroup"

	"halorun/internal/raster"
	"halorun/internal/scratch"
	"halorun/internal/storage"
	"halorun/internal/storage/remote"
	"halorun/ranks/folder"
)

// An index or a stack is joined on the head. If it belongs in a store, the head then uploads it.

const (
	transfers    = 8       // requests at a time
	transferSize = 8 << 20 // bytes of a download's request
	mostPut      = 4 << 30 // bytes that all stores take with one request
)

// scratchFolder returns the path of the work folder for an address. Each attempt on this machine gets the same.
func (o *Options) scratchFolder(address string) (string, error) {
	return filepath.Abs(filepath.Join(scratch.Folder(o.Scratch), folder.TempName(hashedName(fmt.Sprint(os.Getuid(), address))[:8])))
}

// checkRoom returns an error if the head's scratch folder is too small for a stack at an address whose pages are
// like the first. The size of compressed pages is unknown, so those cause only a warning.
func (s *stacking) checkRoom(first raster.Output, pages int) error {
	dir := scratch.Folder(s.Scratch)
	var disk syscall.Statfs_t
	if !s.Store.IsRemote(s.Output) || syscall.Statfs(dir, &disk) != nil || disk.Blocks == 0 {
		return nil
	}
	need := float64(first.Width) * float64(first.Height) * float64(first.PixelBytes()) * float64(pages)
	if s.folder() == nil { // the pages, and the joined file
		need *= 2
	}
	free := float64(disk.Bavail) * float64(disk.Bsize)
	if need <= free {
		return nil
	}
	why := fmt.Sprintf("%.0f MB in %s, where the head joins the stack, but %.0f MB are free; name a larger folder with option scratch-dir", need/1e6, dir, free/1e6)
	if _, known := first.Size(); known && !s.Checkpoint.Resume { // the pages of an earlier attempt take room already
		return fmt.Errorf("%s needs %s", s.Output, why)
	}
	s.Log.Warn(s.Words(fmt.Sprintf("%s may need up to %s", s.Output, why)))
	return nil
}

// createUpload begins OUTPUT in its store, and aborts an upload of an earlier attempt.
func (f *manyRun) createUpload(ctx context.Context, o storage.Options) (storage.Target, error) {
	return f.drafts.Draft(ctx, f.Output, sha256.Sum256([]byte(NewID())), o)
}

// upload is write for an OUTPUT in a store.
func (f *manyRun) upload(ctx context.Context, mediaType string, c remote.Condition, content func(*os.File) error) error {
	file, err := scratch.In(f.into)()
	if err != nil {
		return err
	}
	defer file.Close()
	if err := content(file); err != nil {
		return err
	}
	size, err := file.Seek(0, io.SeekEnd)
	if err != nil {
		return err
	}
	if c != (remote.Condition{}) && size <= mostPut {
		if err = f.commit(ctx); err == nil {
			_, err = f.Store.Remote.Put(ctx, f.Output, size, storage.Section(file, 0, size), c)
		}
	} else {
		err = f.uploadParts(ctx, file, storage.Options{Size: size, Most: size + 1, Type: mediaType}, c)
	}
	f.over = err == nil
	return err
}

func (f *manyRun) uploadParts(ctx context.Context, file *os.File, o storage.Options, c remote.Condition) error {
	target, err := f.createUpload(ctx, o)
	if err != nil {
		return err
	}
	defer target.Abort(context.WithoutCancel(ctx))
	w, err := f.Store.Write(ctx, target.Draft())
	if err != nil {
		return err
	}
	to := w.(storage.PartWriter)
	puts, working := errgroup.WithContext(ctx)
	puts.SetLimit(transfers)
	var parts []storage.Part
	for at := int64(0); at < o.Size && working.Err() == nil; at += to.Grid() {
		p := storage.Part{Number: len(parts) + 1, Size: min(to.Grid(), o.Size-at)}
		parts = append(parts, p)
		puts.Go(func() error { return to.PutPart(working, p, storage.Section(file, at, p.Size)) })
	}
	if err = cmp.Or(puts.Wait(), context.Cause(ctx)); err == nil {
		err = to.Choose(ctx, parts)
	}
	if err := cmp.Or(err, w.Close()); err != nil {
		return err
	}
	if c != (remote.Condition{}) { // a commit of parts takes no condition
		if now, err := f.Store.Describe(ctx, f.Output); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		} else if now.Tag != c.Tag {
			return remote.ErrCondition
		}
	}
	if err := f.commit(ctx); err != nil {
		return err
	}
	return target.Commit(ctx, f.Fsync)
}

// download copies the objects of a folder whose names begin with start to a local folder, and returns their
// addresses.
func download(ctx context.Context, from *remote.Store, folder, start, into string) (addresses []string, _ error) {
	gets, working := errgroup.WithContext(ctx)
	gets.SetLimit(transfers)
	for info, err := range from.Scan(working, storage.Join(folder, start), false) {
		name := strings.TrimPrefix(info.Name, storage.Join(folder, ""))
		if err == nil && !filepath.IsLocal(name) {
			err = fmt.Errorf("%s was not written by this job; remove it", info.Name)
		}
		if err != nil {
			return nil, cmp.Or(gets.Wait(), err)
		}
		addresses = append(addresses, info.Name)
		if info.Size > 0 { // some stores list folders as empty objects
			gets.Go(func() error {
				return downloadObject(working, from.OpenKnown(info), info.Size, filepath.Join(into, name))
			})
		}
	}
	return addresses, gets.Wait()
}

func downloadObject(ctx context.Context, o storage.Object, size int64, path string) error {
	defer o.Close()
	if err := os.MkdirAll(filepath.Dir(path), 0o777); err != nil {
		return err
	}
	file, err := os.Create(path)
	if err != nil {
		return err
	}
	from := io.NewSectionReader(storage.File{Context: ctx, Object: o}, 0, size)
	// Without its ReadFrom, the file cannot choose a smaller buffer, and so more requests.
	_, err = io.CopyBuffer(struct{ io.Writer }{file}, from, make([]byte, min(size, transferSize)))
	return cmp.Or(err, file.Close())
}
