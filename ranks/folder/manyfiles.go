package folder

import (
	"context"
	"fmt"
	"iter"
	"os"

	"github.com/zeebo/xxh3"

	"halorun/internal/raster"
	"halorun/internal/raster/links"
	"halorun/internal/storage"
	"halorun/internal/storage/local"
)

// FolderOf says how an image's output is stored, or returns nil if it is one file.
func (j *Job) FolderOf(e *Entry) *storage.Folder {
	f := raster.FolderOf(j.recipe(e).OutputKind().Name)
	if f != nil {
		// A rank may have been lost between its commit and its report.
		f.Replace, f.Again, f.Inputs = e.Replace, true, Inputs(e.Store, e.In, e.Links)
	}
	return f
}

// Inputs returns storage.Folder.Inputs for an image. set is nil unless it has many files.
func Inputs(from storage.Store, path string, set *links.Set) iter.Seq[string] {
	return func(yield func(string) bool) {
		if !yield(path) || set == nil {
			return
		}
		for f, err := range set.All(context.Background(), from) {
			if err != nil || !yield(f.Name) || set.Tiles && f.Name != set.Root { // one tile shows where all are
				return
			}
		}
	}
}

// sampledFiles is how many files of an output count for Record.Written, beside the sizes of all.
const sampledFiles = 16

// measureFolder returns Record.Bytes of an output of many files, and Record.Written if sample is set.
func measureFolder(ctx context.Context, path string, f *storage.Folder, isDraft, sample bool) (size int64, written []byte, err error) {
	all, err := local.Files(path, f, isDraft)
	h := xxh3.New()
	for i, file := range all {
		size += file.Size
		fmt.Fprintln(h, file.Size)
		if sample && err == nil && (i%(len(all)/sampledFiles+1) == 0 || i == len(all)-1) {
			var b []byte
			b, err = sampleOf(ctx, file.Name)
			_, _ = h.Write(b) // never fails
		}
	}
	if sample {
		written = h.Sum(nil)
	}
	return size, written, err
}

// measure describes the draft of an output in a record, whose Folder is set.
func (j *Job) measure(ctx context.Context, path string, r *Record) (err error) {
	if r.Folder != "" {
		r.Bytes, r.Written, err = measureFolder(ctx, path, raster.FolderOf(r.Folder), true, j.Update)
		return err
	}
	st, err := os.Stat(path)
	if err != nil {
		return err
	}
	r.Bytes = st.Size()
	if j.Update {
		r.Written, err = sampleOf(ctx, path)
	}
	return err
}
