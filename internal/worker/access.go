package worker

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"iter"
	"maps"
	"path"
	"slices"
	"strings"

	"halorun/internal/notice"
	"halorun/internal/storage"
	"halorun/internal/storage/copies"
)

// access is the way by which a library reaches the files of one image:
//
//	the files are                      dicom, video        other readers
//	the very same on this host         by name             by name
//	only on the head                   served              copied
//	at addresses                       served              by name if load takes that, otherwise copied
//
// A URL always stays with gdal and video. The zero value is by name.
type access struct {
	root   storage.File // may be zero
	info   storage.Info // of root
	served bool         // the interpreter asks this process for their bytes
	copied string       // the folder with their copies, or ""
}

// takesFileObjects reports whether the reader opens all files through halorun_files.py.
func (r *Reader) takesFileObjects() bool { return r.Name == "dicom" || r.Name == "video" }

// Holding returns a Reader whose copies of files stay until release is called. r may be nil.
func (r *Reader) Holding() (_ *Reader, release func()) {
	if r == nil || r.holder != nil {
		return r, func() {}
	}
	own := *r
	own.holder = new(copies.Holder)
	return &own, own.holder.Release
}

// Through returns the Reader for the image with a root file, which must stay open. name is the one
// that load would get on the head. r must be a result of Holding.
func (r *Reader) Through(root storage.File, name string) (*Reader, error) {
	info, err := root.Stat()
	if err != nil {
		return nil, err
	}
	own := *r
	own.access = access{root: root, info: info}
	isAddress := storage.IsAddress(name)

	switch {
	case !isAddress && own.isHere(name):
		return &own, nil
	case storage.IsWeb(name) && (r.Name == "gdal" || r.Name == "video"):
		return &own, nil
	case r.takesFileObjects():
		own.served = true
		return &own, nil
	case isAddress:
		_, err := own.Open(root.Context, name)
		if !errors.As(err, new(*Error)) || (r.Name == "gdal" && strings.Contains(err.Error(), "ValueError")) { // it has opened the file
			return &own, err
		}
	}

	key := versionOf(info)
	if r.isRoot(name) { // images may share their first file
		key += r.Images.Sum
	}
	err = own.copy(root.Context, key, func() ([]string, int64, error) { return own.filesOf(name) })
	if err == nil && strings.HasPrefix(r.Name, "@") && !r.isRoot(name) {
		err = own.checkNamesFiles(name)
	}
	return &own, err
}

// versionOf identifies a file within a job, on any host.
func versionOf(info storage.Info) string { return fmt.Sprintln(info.Name, info.Size, info.ModTime) }

// isHere reports whether storage takes all files of an image from this host's disks.
func (r *Reader) isHere(name string) bool {
	others, _ := storage.FilesOf(r.root.Object, name)
	for _, name := range slices.DeleteFunc(append(others, r.info.Name), storage.IsAddress) {
		info, err := r.describe(r.root.Context, name)
		if err != nil || !info.IsOnDisk() {
			return false
		}
	}
	return true
}

// open opens a file of the image.
func (r *Reader) open(ctx context.Context, name string) (storage.File, error) {
	if name == r.info.Name {
		return storage.File{Context: r.root.Context, Object: storage.Lend(r.root.Object)}, nil
	}
	linker, links := r.root.Object.(storage.Linker)
	if !links || (storage.IsAddress(name) && !r.served) { // the job does not know the companions of an address
		return storage.Open(ctx, r.Store, name)
	}
	o, err := linker.Link(r.root.Context, name)
	return storage.File{Context: r.root.Context, Object: o}, err
}

func (r *Reader) describe(ctx context.Context, name string) (storage.Info, error) {
	f, err := r.open(ctx, name)
	if err != nil {
		return storage.Info{}, err
	}
	defer f.Close()
	return f.Stat()
}

// filesOf returns the files to copy for an image, and their size as far as it is known.
func (r *Reader) filesOf(name string) ([]string, int64, error) {
	names, bytes := storage.FilesOf(r.root.Object, name)
	names, bytes = append(names, r.info.Name), max(bytes, r.info.Size)
	switch {
	case r.isRoot(name):
		return r.Images.Files(), bytes, nil
	case !storage.IsAddress(name):
		return slices.DeleteFunc(names, storage.IsAddress), bytes, nil // the library opens those itself
	}

	sizes := map[string]int64{r.info.Name: r.info.Size}
	if name != r.info.Name {
		names = []string{name + "/"}
	}
	for _, name := range slices.Compact(slices.Sorted(slices.Values(names))) {
		for info, err := range r.companions(name) {
			if errors.Is(err, errors.ErrUnsupported) || errors.Is(err, fs.ErrPermission) {
				break
			} else if err != nil {
				return nil, 0, err
			}
			if info.Tag != "" { // otherwise it is a folder
				sizes[info.Name] = info.Size
			}
		}
	}
	bytes = 0
	for _, size := range sizes {
		bytes += size
	}
	return slices.Collect(maps.Keys(sizes)), bytes, nil
}

// companions yields the objects that may belong to an address. No library has named them, so it goes by their names.
func (r *Reader) companions(name string) iter.Seq2[storage.Info, error] {
	ctx, extension := r.root.Context, strings.ToLower(path.Ext(name))
	stem := strings.TrimSuffix(name, path.Ext(name))
	switch {
	case storage.IsPrefix(name): // a Zarr
		return r.Store.Scan(ctx, name, false)
	case extension == ".mrxs":
		return r.Store.Scan(ctx, stem+"/", false)
	case r.Name == "openslide" && slices.Contains([]string{".dcm", ".vms", ".vmu"}, extension):
		return r.Store.Scan(ctx, storage.Dir(name)+"/", true)
	}
	return r.Store.Scan(ctx, stem+".", true)
}

// copy gives this host some files, and sets r.copied.
func (r *Reader) copy(ctx context.Context, key string, list func() ([]string, int64, error)) error {
	folder, err := r.folderOfCopies()
	if err != nil {
		return err
	}
	open := func(name string) (storage.File, error) { return r.open(ctx, name) }
	r.copied, err = folder.Copy(ctx, r.holder, copies.Image{Key: key, List: list, Open: open})
	return err
}

// checkNamesFiles says what to do if a user's reader may need more files than were copied.
func (r *Reader) checkNamesFiles(name string) error {
	remedy := "name all files that load opens in the attribute files, and find them from its argument"
	if storage.IsAddress(name) {
		remedy = "in a store, the attribute files can name only objects that differ in their extension"
	}
	a, err := r.Open(r.root.Context, name)
	if e, ok := errors.AsType[*Error](err); ok && e.Cause == nil && (!storage.IsAddress(name) || strings.Contains(e.Error(), "No such file")) {
		line, _ := e.Text.Cut("\n")
		e.Text = line + notice.Textf(", in a copy of the image's files; %s", remedy)
	} else if err == nil && len(a.Paths) == 0 && a.Files == "" {
		tellLauncher(r.root.Context, note{Notice: fmt.Sprintf("reader %s names no files, so a copy of INPUT may lack some; %s", r.title(), remedy)})
	}
	return err
}

func (r *Reader) folderOfCopies() (*copies.Folder, error) {
	readers.Lock()
	defer readers.Unlock()
	if readers.copies == nil {
		folder, err := copies.New(r.Scratch, r.Job)
		if err != nil {
			return nil, err
		}
		readers.copies = folder
	}
	return readers.copies, nil
}

// CloseReaders is StopReaders for the end of the process: it also removes the copies of files.
func CloseReaders() {
	StopReaders()
	readers.Lock()
	defer readers.Unlock()
	if readers.copies != nil {
		readers.copies.Close()
		readers.copies = nil
	}
}
