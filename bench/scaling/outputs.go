package scaling

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"

	"github.com/zeebo/xxh3"

	"halorun/internal/storage"
	"halorun/internal/storage/anywhere"
)

// outputs is all that a job writes, whatever its formats are: the files in some folders.
type outputs struct {
	store   anywhere.Store
	folders []string
}

// list returns the files, in an order that depends only on their names.
func (o outputs) list(ctx context.Context) (all []storage.Info, _ error) {
	takes := func(name string, _ bool) bool { return !strings.HasPrefix(name, ".halorun") } // the record of --update has times
	for _, folder := range o.folders {
		for info, err := range o.store.Find(ctx, folder+"/", takes) {
			if err != nil {
				return nil, err
			}
			all = append(all, info)
		}
	}
	return all, nil
}

// checksum returns the 128-bit XXH3 hash of a single file, or else that of the names and hashes of
// all, and their size.
func (o outputs) checksum(ctx context.Context) (sum string, bytes int64, _ error) {
	files, err := o.list(ctx)
	if err != nil {
		return "", 0, err
	}
	sums, errs := make([]xxh3.Uint128, len(files)), make([]error, len(files))
	storage.LookUp(len(files), func(i int) { sums[i], errs[i] = o.hash(ctx, files[i]) })

	all := xxh3.New()
	for i, f := range files {
		_, name, _ := strings.Cut(f.Name[strings.LastIndex(f.Name, workFolderName):], "/")
		fmt.Fprintf(all, "%q %x\n", name, sums[i].Bytes())
		bytes += f.Size
	}
	if len(files) != 1 {
		sums = []xxh3.Uint128{all.Sum128()}
	}
	return fmt.Sprintf("%x", sums[0].Bytes()), bytes, cmp.Or(errs...)
}

func (o outputs) hash(ctx context.Context, file storage.Info) (xxh3.Uint128, error) {
	f, err := storage.Open(ctx, o.store, file.Name)
	if err != nil {
		return xxh3.Uint128{}, err
	}
	defer f.Close()

	h := xxh3.New()
	_, err = io.CopyBuffer(h, io.NewSectionReader(f, 0, file.Size), make([]byte, min(file.Size+1, 4<<20)))
	return h.Sum128(), err
}

// remove removes the folders, even after ctx has ended.
func (o outputs) remove(ctx context.Context) (failure error) {
	for _, folder := range o.folders {
		if err := o.removeFolder(context.WithoutCancel(ctx), folder); err != nil && !errors.Is(err, os.ErrNotExist) {
			failure = fmt.Errorf("cannot remove %s: %w", folder, err)
		}
	}
	return failure
}

func (o outputs) removeFolder(ctx context.Context, folder string) error {
	if !o.store.IsRemote(folder) {
		return os.RemoveAll(folder)
	}
	var names []string
	for info, err := range o.store.Remote.Scan(ctx, folder+"/", false) {
		if err != nil {
			return err
		}
		names = append(names, info.Name)
	}
	defer o.store.Remote.Purge(ctx, folder+"/", func(string) bool { return true })
	return o.store.Remove(ctx, names...)
}
