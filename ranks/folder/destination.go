package folder

import (
	"context"

	"halorun/internal/storage"
	"halorun/internal/storage/anywhere"
	"halorun/internal/storage/remote"
)

// destination is how outputs reach the output folder: on a disk that some members may lack (disk.go), or in a store.
type destination interface {
	// share lets members write the folder. The Dispatcher calls it once.
	share(j *Job) (mark, error)
	// canWrite reports whether a member can write the Dispatcher's folder.
	canWrite(m *Member, k mark) bool

	// singleWriterOptions returns the options of an output that one process writes.
	singleWriterOptions(s *draftStore, mediaType string) storage.Options
	// prepare makes room for an output, and names its draft.
	prepare(s *draftStore, e *Entry, o *storage.Options) error
	// put has a thread's image committed and reported. now does that at once.
	put(ctx context.Context, l *thread, w *work, now func(*work) error) error
	// commit gives a closed draft its name, and describes it in its record.
	commit(p *pendingOutput, r *Record) error
	// failure marks an error in writing an output, which may be nil.
	failure(j *Job, err error) error
	// sync makes all committed outputs durable.
	sync(j *Job) error

	inventory(ctx context.Context, s anywhere.Store, folder string) inventory
}

func destinationOf(s anywhere.Store, folder string) destination {
	if s.IsRemote(folder) {
		return toStore{}
	}
	return toDisk{}
}

func (j *Job) destination() destination {
	if j.OnlyTable() {
		return tableOnly{}
	}
	return destinationOf(j.Store, j.Output)
}

func (j *Job) outputFailure(err error) error { return j.destination().failure(j, err) }

// toStore is the destination at an address. Every member can write there, and an object is durable when it appears.
type toStore struct{}

func (toStore) canWrite(*Member, mark) bool     { return true }
func (toStore) failure(j *Job, err error) error { return wrapStoreError(j.Output, err, true) }
func (toStore) sync(*Job) error                 { return nil }

func (toStore) share(j *Job) (mark, error) {
	j.Store.Remote.AllowWrites(j.Output)
	return mark{}, nil
}

func (toStore) singleWriterOptions(_ *draftStore, mediaType string) storage.Options {
	return storage.Options{Type: mediaType, Private: true}
}

func (toStore) prepare(s *draftStore, _ *Entry, o *storage.Options) error {
	o.Draft = s.job.ID // lets it take over the folder of a lost rank
	return nil
}

func (t toStore) commit(p *pendingOutput, r *Record) error {
	if err := p.publish(r.Durable); err != nil {
		return err
	}
	r.OutputTag = remote.TagOf(p.Target)
	if r.OutputTag == "" {
		return t.describe(p.store.ctx, p.store.job, r)
	}
	r.Bytes = p.size
	return nil
}
