package job

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"slices"
	"strings"

	"halorun/internal/files"
	"halorun/internal/platform"
	"halorun/internal/raster"
	"halorun/internal/raster/links"
	"halorun/internal/storage"
	"halorun/internal/storage/anywhere"
	"halorun/ranks"
)

// firstFD is the descriptor of the first inherited file in a rank; see launcher.Config.Files.
const firstFD = 4

// inheritedFiles holds the open files that ranks inherit.
type inheritedFiles struct {
	files  []*os.File
	owned  []io.Closer // closed by close
	source *os.File    // INPUT
}

func (in *inheritedFiles) add(f *os.File) (fd int) {
	in.files = append(in.files, f)
	return firstFD + len(in.files) - 1
}

func (in *inheritedFiles) open(f ranks.File) (err error) {
	if f.FD > 0 {
		in.source = in.files[f.FD-firstFD]
		return nil
	}
	if in.source, err = os.Open(f.Path); err != nil {
		return &raster.InputError{Name: f.Name, Err: err}
	}
	in.owned = append(in.owned, in.source)
	return nil
}

func (in *inheritedFiles) close() {
	for _, f := range in.owned {
		f.Close()
	}
}

// Input is an open file, the copy of a stream, or an object at an address. For a Zarr folder it is the root file.
type Input struct {
	File   *os.File // nil at an address
	Name   string   // for messages
	path   string   // "" for a stream, which has no folder
	store  storage.Store
	object storage.Object
}

// Close closes the Input.
func (in Input) Close() error { return in.object.Close() }

// Image returns the file as one that may refer to others. Closing one closes the other.
func (in Input) Image(ctx context.Context) storage.File {
	f := storage.File{Context: ctx, Object: in.object}
	if in.path != "" {
		f.Object = storage.Linked(f.Object, in.store, in.path)
	}
	return f
}

// maxListed is how many objects are listed for a Description.
const maxListed = 20_000

// Describe returns the description of the image. Its size in bytes covers all its files.
func (in Input) Describe(ctx context.Context, o raster.Options) (*raster.Description, error) {
	d, err := raster.DescribeWith(in.Image(ctx), in.Name, o)
	if err != nil || !raster.Named(d.Format).Links() {
		return d, err
	}
	set, err := links.DescribeFiles(ctx, in.store, in.path)
	if err == nil {
		set, err = set.Extend(ctx, in.store, maxListed)
	}
	if err != nil {
		return nil, &raster.InputError{Name: in.Name, Err: err}
	} else if set != nil {
		d.Bytes, d.MoreBytes = set.Bytes, set.Partial
	}
	return d, nil
}

// ErrFolder means that the name of an image is that of a folder.
var ErrFolder = errors.New("is a folder, not an image")

// Open opens a file, a stream or an admitted address for random access, as a job opens INPUT.
func Open(ctx context.Context, store anywhere.Store, name string, stdin *os.File) (Input, error) {
	errFolder := &raster.InputError{Name: name, Err: ErrFolder}
	root, err := store.Root(ctx, name, raster.ShapeOf)
	if err != nil {
		return Input{}, &raster.InputError{Name: name, Err: err}
	} else if storage.IsPrefix(root) {
		return Input{}, errFolder
	}
	var in inheritedFiles
	defer in.close()
	file, object, err := sourceOf(store, name).openRoot(ctx, &in, store, name, root, stdin)
	if errors.Is(err, fs.ErrNotExist) {
		if isFolder, _ := store.HasKeys(ctx, storage.Join(name, "")); isFolder {
			err = errFolder
		}
	}
	if err != nil {
		return Input{}, err
	}
	in.owned = slices.DeleteFunc(in.owned, func(c io.Closer) bool { // only the stream of a copy is closed now
		f, isFile := c.(*os.File)
		return !isFile || f == in.source
	})
	return Input{File: in.source, Name: file.Name, path: file.Path, store: file.Store, object: object}, nil
}

// mayBeDescriptor reports whether a path may name an open file of this process, such as /dev/stdin.
func mayBeDescriptor(path string) bool {
	return strings.HasPrefix(path, "/dev/") || platform.IsOfProcess(path)
}

// input opens INPUT. A stream is first copied to a temporary file, because ranks need random
// access.
func (in *inheritedFiles) input(ctx context.Context, name, root string, stdin *os.File) (ranks.File, error) {
	if name != "-" {
		st, err := os.Stat(root)
		switch {
		case err != nil:
			return ranks.File{}, &raster.InputError{Name: name, Err: err}
		case st.IsDir():
			return ranks.File{}, &raster.InputError{Name: name, Err: ErrFolder}
		case st.Mode().IsRegular():
			path, err := platform.Abs(root)
			if err != nil || !mayBeDescriptor(path) {
				return ranks.File{Name: name, Path: path}, err
			}
			f, err := os.Open(path)
			if err != nil {
				return ranks.File{}, &raster.InputError{Name: name, Err: err}
			}
			in.owned = append(in.owned, f)
			return ranks.File{Name: name, FD: in.add(f)}, nil
		}
		f, err := files.OpenStream(ctx, name, os.O_RDONLY)
		if err != nil {
			return ranks.File{}, &raster.InputError{Name: name, Err: err}
		}
		in.owned = append(in.owned, f)
		return in.spool(ctx, name, f)
	}
	if st, err := stdin.Stat(); err == nil && st.Mode().IsRegular() {
		if at, err := stdin.Seek(0, io.SeekCurrent); err == nil && at == 0 {
			return ranks.File{Name: "stdin", FD: in.add(stdin)}, nil
		}
	}
	return in.spool(ctx, "stdin", stdin)
}

func (in *inheritedFiles) spool(ctx context.Context, name string, from *os.File) (ranks.File, error) {
	dir := os.TempDir()
	f, err := platform.TempFile(dir)
	if err != nil {
		return ranks.File{}, fmt.Errorf("spool %s to %s (TMPDIR): %w", name, dir, errors.Unwrap(err))
	}
	in.owned = append(in.owned, f)

	done := make(chan error, 1)
	go func() { done <- copyFile(name, f, from, dir) }()
	select {
	case err = <-done:
	case <-ctx.Done(): // a blocked read of a terminal or pipe cannot be interrupted
		err = context.Cause(ctx)
	}
	return ranks.File{Name: name, FD: in.add(f)}, err
}

// copyFile copies a stream. It distinguishes read errors from write errors, because they have
// different exit statuses.
func copyFile(name string, to, from *os.File, dir string) error {
	buf := make([]byte, 1<<20)
	for {
		n, err := from.Read(buf)
		if _, werr := to.Write(buf[:n]); werr != nil {
			return fmt.Errorf("spool %s to %s (TMPDIR): %w", name, dir, errors.Unwrap(werr))
		}
		if err == io.EOF {
			return nil
		}
		if err != nil {
			return &raster.InputError{Name: name, Err: errors.Unwrap(err)}
		}
	}
}

// inputError blames INPUT for an error.
func (o *Request) inputError(err error) error { return &raster.InputError{Name: o.Input, Err: err} }
