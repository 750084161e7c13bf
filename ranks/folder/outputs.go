package folder

import (
	"context"
	"fmt"
	"iter"
	"slices"
	"strings"

	"github.com/zeebo/xxh3"

	"halorun/internal/raster"
	"halorun/internal/storage"
	"halorun/internal/storage/anywhere"
)

// Outputs says what the output folder has. At an address it reads one listing, only as far as it is asked. It is
// not safe for concurrent use.
type Outputs struct {
	folder string
	next   func() (storage.Info, error, bool) // nil unless folder is an address
	stop   func()
	listed []storage.Info // sorted
	err    error
}

// NewOutputs returns the Outputs of a folder, whose path must be absolute. Close must be called.
func NewOutputs(ctx context.Context, s anywhere.Store, folder string) *Outputs {
	o := &Outputs{folder: folder, stop: func() {}}
	if s.IsRemote(folder) {
		o.next, o.stop = iter.Pull2(func(yield func(storage.Info, error) bool) {
			s.Remote.Scan(ctx, storage.Join(folder, ""), false)(yield)
		})
	}
	return o
}

// Err returns the error of the listing. Outputs seem to be missing after that.
func (o *Outputs) Err() error { return o.err }

// Close ends the listing.
func (o *Outputs) Close() { o.stop() }

// between returns the objects from one address up to another, without that.
func (o *Outputs) between(from, to string) []storage.Info {
	for o.err == nil && (len(o.listed) == 0 || o.listed[len(o.listed)-1].Name < to) {
		info, err, more := o.next()
		o.err = err
		if !more || err != nil {
			break
		}
		o.listed = append(o.listed, info)
	}
	index := func(name string) int {
		i, _ := slices.BinarySearchFunc(o.listed, name, func(f storage.Info, name string) int { return strings.Compare(f.Name, name) })
		return i
	}
	return o.listed[index(from):index(to)]
}

// objects returns the objects of the output at an address. f is nil unless it has many.
func (o *Outputs) objects(address string, f *storage.Folder) (all []storage.Info) {
	if f == nil || f.Files != "" {
		all = o.between(address, address+"\x00")
	}
	if f != nil {
		all = slices.Concat(all, o.between(f.Place(address)+"/", f.Place(address)+"0")) // 0 follows the slash
	}
	return all
}

// MayHave reports whether something may be in the way of an output of many files.
func (o *Outputs) MayHave(name string, f *storage.Folder) bool {
	return o.next == nil || len(o.objects(name, f)) > 0
}

// has reports whether the output of a picture that is done is still as recorded.
func (o *Outputs) has(ctx context.Context, r *Record) bool {
	name, f := storage.Join(o.folder, r.Out), raster.FolderOf(r.Folder)
	if o.next == nil {
		return r.isAt(ctx, name, f)
	}
	size, tag := measureObjects(name, f, o.objects(name, f))
	return tag != "" && size == r.Bytes && tag == r.OutputTag
}

// measureObjects returns Record.Bytes and Record.OutputTag of the output at an address. The tag is "" if the
// output is missing.
func measureObjects(address string, f *storage.Folder, all []storage.Info) (size int64, tag string) {
	if len(all) == 0 {
		return 0, ""
	}
	if f == nil {
		return all[0].Size, all[0].Tag
	}
	h := xxh3.New()
	for _, o := range all {
		if o.Name == address || f.Owns(strings.TrimPrefix(o.Name, f.Place(address)+"/")) {
			size += o.Size
			fmt.Fprintf(h, "%q %q\n", strings.TrimPrefix(o.Name, f.Place(address)), o.Tag)
		}
	}
	return size, fmt.Sprintf("%x", h.Sum(nil))
}

// describeOutput sets the size and the tag in the record of an output at an address. It asks the store.
func (j *Job) describeOutput(ctx context.Context, r *Record) error {
	name, f := storage.Join(j.Output, r.Out), raster.FolderOf(r.Folder)
	var all []storage.Info
	if f == nil || f.Files != "" {
		info, err := j.Store.Describe(ctx, name)
		if err != nil {
			return err
		}
		all = append(all, info)
	}
	if f != nil {
		for info, err := range j.Store.Remote.Scan(ctx, f.Place(name)+"/", false) {
			if err != nil {
				return err
			}
			all = append(all, info)
		}
	}
	r.Bytes, r.OutputTag = measureObjects(name, f, all)
	return nil
}
