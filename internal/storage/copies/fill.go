package copies

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"golang.org/x/sync/errgroup"
	"golang.org/x/sys/unix"

	"halorun/internal/files"
	"halorun/internal/notice"
	"halorun/internal/platform"
	"halorun/internal/readable"
	"halorun/internal/scratch"
	"halorun/internal/sleep"
)

// A file has the mode complete once it has all its bytes. Until then, it has the first ones. The mode
// is unusual, since some file systems give all files the same.
const partial, complete = 0o600, 0o610

// fill gives an image all its files.
func (f *Folder) fill(ctx context.Context, c *copied, image Image, bytes int64) error {
	const atOnce = 8
	if err := files.MakePrivate(f.shared); err != nil {
		return diskError(f.shared, err)
	}

	// Other processes may write meanwhile. In this order, their bytes do not count twice.
	disk, _ := platform.DiskAt(f.shared) // without a size, writing will tell
	for _, name := range c.names {
		size, err := link(f.sharedPath(c, name), Path(c.dir, name))
		if err != nil {
			return diskError(f.shared, err)
		}
		bytes -= size
	}
	if disk.Size > 0 && bytes > disk.Free {
		const text = "it needs %s, but only %s are free"
		return diskError(f.shared, notice.Because(unix.ENOSPC, text, readable.Bytes(float64(bytes)), readable.Bytes(float64(disk.Free))))
	}

	g, ctx := errgroup.WithContext(ctx)
	g.SetLimit(atOnce)
	for _, name := range c.names {
		g.Go(func() error { return f.fillFile(ctx, Path(c.dir, name), image, name) })
	}
	return g.Wait()
}

// link makes own a name of the file shared, which it creates if necessary. It returns the size. On a
// file system without hard links, own is a file of its own.
func link(shared, own string) (int64, error) {
	if err := os.MkdirAll(filepath.Dir(own), 0o700); err != nil {
		return 0, err
	}
	if f, err := os.OpenFile(shared, os.O_CREATE, partial); err == nil {
		f.Close()
	}
	if err := os.Link(shared, own); err != nil && !errors.Is(err, fs.ErrExist) {
		return 0, os.WriteFile(own, nil, partial)
	}
	st, err := os.Stat(own)
	if err != nil {
		return 0, err
	}
	return st.Size(), nil
}

// fillFile appends what the copy of a file lacks, unless another process does.
func (f *Folder) fillFile(ctx context.Context, path string, image Image, name string) error {
	to, err := os.OpenFile(path, os.O_RDWR, 0)
	if err != nil {
		return diskError(f.shared, err)
	}
	defer platform.Unlock(to)
	for errors.Is(platform.Lock(to), platform.ErrLocked) && ctx.Err() == nil {
		sleep.For(ctx, 10*time.Millisecond)
	}
	have, err := to.Stat()
	if err := cmp.Or(context.Cause(ctx), err); err != nil {
		return err
	}
	if have.Mode().Perm() == complete {
		return nil
	}

	from, err := image.Open(name)
	if err != nil {
		return err
	}
	defer from.Close()
	info, err := from.Stat()
	if err != nil {
		return err
	}
	buffer := make([]byte, min(info.Size, 4<<20))
	for at := have.Size(); at < info.Size; at += int64(len(buffer)) {
		piece := buffer[:min(int64(len(buffer)), info.Size-at)]
		if n, err := from.ReadAt(piece, at); n < len(piece) {
			return err
		}
		if _, err := to.WriteAt(piece, at); err != nil {
			return diskError(f.shared, err)
		}
	}

	if err := files.CheckClose(to); err != nil {
		return diskError(f.shared, err)
	}
	_ = os.Chtimes(path, time.Time{}, time.Unix(0, info.ModTime)) // few readers look at it
	_ = to.Chmod(complete)                                        // without the mark, the next process compares the size
	return nil
}

func diskError(folder string, err error) error {
	host, _ := os.Hostname()
	return &scratch.Error{Name: "in " + host + ":" + filepath.Dir(folder), What: scratch.Copying, Err: files.WithoutPath(err)}
}
