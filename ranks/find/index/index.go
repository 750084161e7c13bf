package index

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"

	"halorun/internal/notice"
	"halorun/internal/raster"
	"halorun/internal/scratch"
	"halorun/internal/storage"
	"halorun/internal/storage/anywhere"
	"halorun/kernels/features"
	"halorun/ranks/find"
)

// The reasons why a file is refused. They come within a *raster.InputError.
var (
	ErrNotIndex = notice.Errorf("not an index of images; make one with 'halorun index FOLDER INDEX'")
	ErrVersion  = errors.New("make it again with 'halorun index FOLDER INDEX'")
	ErrDamaged  = notice.Errorf("the index is damaged or incomplete; make it again with 'halorun index FOLDER INDEX'")
	ErrRecord   = notice.Errorf("the record of an image is damaged; repair it with 'halorun index --update FOLDER INDEX'")
)

// Index is an open index, with its images sorted by name. It is safe for concurrent use.
type Index struct {
	find.Collection
	Folder  string // the absolute path or address at which the indexed folder is now; "" if the images share none
	Tag     string // of an index at an address
	Learned int    // how many images the index had when its Model was learned
	Skipped int    // how many unreadable files were left out
	Samples Samples

	allOnWhite bool // even white shapes were put on white
	path       string
	file       file
	names      []byte // each ends with a zero byte
	starts     []int  // of each name, and the end of the last
	records    int64  // offset of the first
}

type file interface {
	io.ReaderAt
	io.Closer
}

// open returns ErrNotIndex for anything but a regular file or an object.
func open(ctx context.Context, s anywhere.Store, path string) (file, storage.Info, error) {
	f, err := storage.Open(ctx, s, path)
	if err != nil {
		st, missing := os.Stat(path)
		if st != nil && !st.Mode().IsRegular() {
			err = ErrNotIndex
		} else if errors.As(err, new(storage.BrokenLink)) { // its advice is for images
			err = cmp.Or(missing, err)
		}
		return nil, storage.Info{}, err
	}
	info, err := f.Stat()
	return f, info, err
}

// Open reads the index in a local file, apart from the details.
func Open(path string) (*Index, error) { return OpenIn(context.Background(), anywhere.Store{}, path) }

// OpenIn reads an index, apart from the details. All later reads use ctx, too. Errors are of type
// *raster.InputError.
func OpenIn(ctx context.Context, s anywhere.Store, path string) (*Index, error) {
	f, info, err := open(ctx, s, path)
	if err != nil {
		return nil, &raster.InputError{Name: path, Err: err}
	}
	x := &Index{Tag: info.Tag, path: path, file: f}
	x.Detail = x.detail
	h, err := x.read(info.Size)
	if err != nil {
		f.Close()
		return nil, &raster.InputError{Name: path, Err: err}
	}
	x.Folder, x.Learned, x.Skipped, x.Samples = x.locate(ctx, s, h), h.Learned, h.Skipped, h.Samples
	x.allOnWhite = !h.Grounds
	return x, nil
}

// Download copies the records of an index at an address to a scratch file in dir. It is for users of all records,
// each of which would otherwise cost a request.
func (x *Index) Download(dir string) error {
	if x.Tag == "" {
		return nil
	}
	const piece = 8 << 20
	f, err := scratch.In(dir)()
	if err != nil {
		return fmt.Errorf("download %s: %w", x.path, err)
	}
	size := int64(x.Len()) * recordBytes
	buffer := make([]byte, min(size, piece))
	for at := int64(0); at < size && err == nil; at += piece {
		b := buffer[:min(size-at, piece)]
		if err = x.readAt(b, x.records+at); err != nil {
			err = &raster.InputError{Name: x.path, Err: err}
		} else if _, err = f.Write(b); err != nil {
			err = fmt.Errorf("download %s: %w", x.path, err)
		}
	}
	if err != nil {
		f.Close()
		return err
	}
	x.file.Close()
	x.file, x.records = f, 0
	return nil
}

// Is reports whether a file is an index, even a damaged one or one of another version.
func Is(ctx context.Context, s anywhere.Store, path string) (bool, error) {
	f, info, err := open(ctx, s, path)
	if err == ErrNotIndex {
		return false, nil
	} else if err != nil {
		return false, err
	}
	defer f.Close()
	head, err := io.ReadAll(io.NewSectionReader(f, 0, min(info.Size, maxHeader)))
	_, _, wrong := parseHeader(head)
	return err == nil && wrong != ErrNotIndex, err
}

// parseHeader returns the header at the beginning of a file, and the offset of its end.
func parseHeader(b []byte) (h header, end int, err error) {
	b, ok := bytes.CutPrefix(b, []byte(magic))
	lines := bytes.SplitN(b, []byte("\n"), 3)
	other := func(what, has, want string) error {
		return fmt.Errorf("the index has %s %.60q, but this Halorun needs %q; %w", what, has, want, ErrVersion)
	}
	switch {
	case !ok || len(bytes.Trim(lines[0], "0123456789")) > 0: // a script may begin with the same words
		return h, 0, ErrNotIndex
	case len(lines) > 1 && string(lines[0]) != version:
		return h, 0, other("version", string(lines[0]), version)
	case len(lines) < 3 || json.Unmarshal(lines[1], &h) != nil:
		return h, 0, ErrDamaged
	case h.Features != features.Name:
		return h, 0, other("the features", h.Features, features.Name)
	case h.Model != find.ModelName:
		return h, 0, other("the model", h.Model, find.ModelName)
	}
	return h, len(magic) + len(b) - len(lines[2]), nil
}

func (x *Index) read(size int64) (*header, error) {
	head := make([]byte, min(size, maxHeader))
	if err := x.readAt(head, 0); err != nil {
		return nil, err
	}
	h, end, err := parseHeader(head)
	if err != nil {
		return nil, err
	}
	if !h.describes(size - int64(end)) {
		return nil, ErrDamaged
	}
	body := make([]byte, h.bodyBytes())
	if err := x.readAt(body, int64(end)); err != nil {
		return nil, err
	}
	model, rest := body[:h.ModelBytes], body[h.ModelBytes:]
	x.names, x.Codes = rest[:h.NameBytes], signed(rest[h.NameBytes:][:h.Images*find.CodeBytes])
	if !isSealed(checksum(0, head[:end]), body) || vocabularyOf(model) != h.Vocabulary || bytes.Count(x.names, []byte{0}) != x.Len() {
		return nil, ErrDamaged
	}
	if x.Model, err = find.DecodeModel(model); err != nil {
		return nil, ErrDamaged
	}
	x.records, x.starts = int64(end+len(body)), make([]int, x.Len()+1)
	for n := range x.Len() {
		x.starts[n+1] = x.starts[n] + bytes.IndexByte(x.names[x.starts[n]:], 0) + 1
	}
	return &h, nil
}

func (x *Index) readAt(b []byte, at int64) error {
	_, err := x.file.ReadAt(b, at)
	if err == io.EOF {
		return ErrDamaged
	}
	return err
}

// Close closes the file. Details can no longer be read.
func (x *Index) Close() error { return x.file.Close() }

// Name returns the path of image n, relative to Folder.
func (x *Index) Name(n int) string { return string(x.names[x.starts[n] : x.starts[n+1]-1]) }

// Path returns the absolute path or the address of image n.
func (x *Index) Path(n int) string {
	if x.Folder == "" {
		return x.Name(n)
	}
	return storage.Join(x.Folder, x.Name(n))
}

// Stamp reads the stamp with which image n was written.
func (x *Index) Stamp(n int) (Stamp, error) {
	b, err := x.record(n)
	return Stamp(b[features.DetailBytes:]), err
}

func (x *Index) detail(n int) (d features.Detail, err error) {
	b, err := x.record(n)
	if err != nil {
		return d, err
	}
	if d, err = features.DecodeDetail(b[:features.DetailBytes]); err != nil {
		err = &raster.InputError{Name: x.path, Err: ErrDamaged}
	}
	return d, err
}

// record reads the record of image n. Its checksum starts from n, so that a record in the wrong place
// is noticed.
func (x *Index) record(n int) ([]byte, error) {
	b := make([]byte, recordBytes)
	err := x.readAt(b, x.records+int64(n)*recordBytes)
	if err == nil && !isSealed(uint32(n), b) {
		err = ErrRecord
	}
	if err != nil {
		err = &raster.InputError{Name: x.path, Err: err}
	}
	return b, err
}
