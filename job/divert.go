package job

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"halorun/internal/storage"
	"halorun/job/listing"
)

// Divert lets the job write into new folders with the given name, beside its OUTPUT and its tables,
// which stay as they are. The job does the same work, and writes the same bytes. Divert returns
// those folders, and makes them where they are needed.
func (o *Request) Divert(ctx context.Context, name string) (folders []string, err error) {
	output, err := storage.AbsFolder(o.Output)
	if err != nil {
		return nil, err
	}
	o.diverted, o.Unsent = output, append(slices.Clip(o.Unsent), o.Output, o.Table)

	// A folder inside the image of labels would change that image.
	outermost := output
	if o.Parent != nil {
		outermost, _, _ = o.labelsPlace()
	}
	divert := func(path string) string {
		path, _ = storage.AbsFolder(path) // as for OUTPUT
		beside := storage.Dir(path)
		if strings.HasPrefix(path, outermost+"/") {
			beside = storage.Dir(outermost)
		}
		// A folder of results may be a mount point, or all that the user may write to.
		if o.Many != nil && !o.Many.Index && !o.OnlyTable() && strings.HasPrefix(path+"/", output+"/") {
			beside = output
		}
		// The job would make the missing folders of its tables.
		for listing.TableFields(beside, o.Groups) >= 0 || (!o.Store.IsRemote(beside) && o.Store.IsMissing(ctx, beside)) {
			beside = storage.Dir(beside)
		}

		folder := storage.Join(beside, name)
		if !slices.Contains(folders, folder) {
			folders = append(folders, folder)
			err = cmp.Or(err, o.Store.MakeFolder(folder, false))
		}
		return storage.Join(folder, strings.TrimPrefix(path[len(beside):], "/"))
	}

	o.Output = divert(o.Output)
	if o.Table != "" {
		o.Table = divert(o.Table)
	}
	if o.Tables != nil {
		table := cmp.Or(o.Table, o.Output)
		o.Tables = new(*o.Tables)
		o.Tables.Root = storage.Dir(table)
		if at := listing.TableFields(table, o.Groups); at >= 0 {
			o.Tables.Root = table[:at-1]
		}
	}
	if err == nil && o.Table != "" && listing.TableFields(o.Table, o.Groups) < 0 {
		err = o.Store.MakeFolder(storage.Dir(o.Table), true)
	}
	if err == nil && o.Parent != nil {
		err = o.Store.MakeFolder(storage.Dir(o.Output), true)
	}
	return folders, err
}
