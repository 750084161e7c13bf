package job

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"strings"

	"halorun/internal/files"
	"halorun/internal/storage"
	"halorun/internal/storage/remote"
	"halorun/ranks"
)

// failedName is the name of the list of failed pictures, in the output folder.
const failedName = "failed.tsv"

// writeFailed writes the list of failed pictures, or removes an old list. It returns its name. A job that has
// failed does not wait long for a store, which may be the cause.
func (f *folderJob) writeFailed(ctx context.Context, hasFailed bool) (string, error) {
	t, to := f.tally, f.Store
	t.mu.Lock()
	defer t.mu.Unlock()
	var list []byte
	for _, p := range t.failures {
		list = fmt.Appendf(list, "%s\t%s\n", tsv.Replace(p.in), tsv.Replace(p.reason))
	}
	if hasFailed {
		var cancel func()
		ctx, cancel = context.WithTimeout(context.WithoutCancel(ctx), patience)
		defer cancel()
	}
	name := storage.Join(f.into, failedName)
	var err error
	switch {
	case !to.IsRemote(name):
		err = putOrRemove(name, list)
	case list != nil:
		_, err = to.Remote.Put(ctx, name, int64(len(list)), storage.Bytes(list), remote.Condition{})
	default: // most jobs then need no right to delete
		if _, missing := to.Describe(ctx, name); missing == nil {
			err = to.Remote.Remove(ctx, name)
		}
	}
	if err != nil {
		return name, &ranks.OutputError{Name: name, Err: err}
	}
	return name, nil
}

// putOrRemove replaces a file, or removes it if content is nil.
func putOrRemove(path string, content []byte) error {
	if content != nil {
		p, err := files.NewPending(path)
		if err != nil {
			return err
		}
		return p.Put(content)
	}
	if st, err := os.Lstat(path); err == nil && st.Mode().IsRegular() {
		if err := os.Remove(path); !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	return nil
}

// tsv escapes a text so that it is one field.
var tsv = strings.NewReplacer("\\", `\\`, "\t", `\t`, "\n", `\n`, "\r", `\r`)
