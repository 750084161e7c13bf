package job

import (
	"context"
	"os"

	"halorun/internal/raster/links"
	"halorun/internal/storage/anywhere"
	"halorun/internal/storage/remote"
)

// outputPlace has the steps of a job that differ between outputs on a disk and outputs in a store.
type outputPlace interface {
	// overwrittenInput returns a file of an image that is an output or lies in it, or "" if there
	// is none.
	overwrittenInput(ctx context.Context, output string, set *links.Set) string
	// requeuedTempPath removes what earlier starts of a requeued job have left, except keep. It
	// returns a path by which the next start finds the temporary file of this one, or "" if any
	// name will do.
	requeuedTempPath(keep string, path func(id [4]byte) string) string

	// chooseTempFolder sets b.temp, and removes what earlier attempts have left there. It returns
	// the folders to be removed.
	chooseTempFolder(ctx context.Context, b *batch) []string
	// openUpdateJournal opens the journal of updates as that of b. No other job can open it meanwhile.
	openUpdateJournal(ctx context.Context, b *batch) error
	// fetchUpdateJournal returns a journal of updates only for reading.
	fetchUpdateJournal(ctx context.Context, name string) (*os.File, error)

	// chooseWorkFolder sets f.dir and f.key. output is OUTPUT as storage.AbsFolder returns it.
	chooseWorkFolder(f *indexFile, output string) error
	// workError returns the job's error if the work folder cannot be opened.
	workError(error) error
	// write replaces OUTPUT atomically. The condition is for a store.
	write(ctx context.Context, f *indexFile, d *drafts, c remote.Condition, content func(*os.File) error) error
}

// diskOutput is the outputPlace of a path.
type diskOutput struct {
	store    anywhere.Store
	output   string // OUTPUT
	requeued Requeued
	startID  func(start int) [4]byte // names the temporary files of each start of a requeued job
}

// remoteOutput is the outputPlace of an address.
type remoteOutput struct {
	store    anywhere.Store
	output   string // OUTPUT
	isFolder bool   // the format of OUTPUT has many files
}

// placeOf returns the place of OUTPUT, or of another name that the job writes.
func (o *Request) placeOf(name string) outputPlace {
	if o.Store.IsRemote(name) {
		return remoteOutput{o.Store, o.Output, o.FolderFormat() != ""}
	}
	return diskOutput{o.Store, o.Output, o.Requeued, o.startID}
}

// finalWriteContext returns the context for a small write at the end of a job. A local write goes
// ahead even if the job has been stopped. A remote write is cancelled, because it could delay the
// exit.
func finalWriteContext(ctx context.Context, store anywhere.Store, name string) context.Context {
	if store.IsRemote(name) {
		return ctx
	}
	return context.WithoutCancel(ctx)
}
