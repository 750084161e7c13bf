package job

import (
	"context"
	"errors"
	"testing"

	"halorun/internal/storage"
	"halorun/internal/storage/anywhere"
	"halorun/internal/storage/remote/remotetest"
	"halorun/launcher/jobs"
)

func TestOnlyADiskGetsTheLastFilesOfAStoppedJob(t *testing.T) {
	server := remotetest.New(t, remotetest.S3)
	stopped, stop := context.WithCancel(t.Context())
	stop()
	for dir, written := range map[string]bool{t.TempDir(): true, server.Address("out"): false} {
		o := Request{Store: anywhere.Store{Remote: server.Launcher()}, Checkpoint: Checkpoint{Root: dir, Shared: true, Resume: true}}
		r := newRun(o.withDefaults(), nil)
		f := &folderJob{batch: &batch{run: r, conversion: &conversion{into: dir}, resultsFolder: dir, tally: &tally{failures: []failure{{"a", "bad"}}}}}
		_, err := f.writeFailed(stopped, false)
		if (err == nil) != written || err != nil && !errors.Is(err, context.Canceled) {
			t.Errorf("%s: %v", dir, err)
		}
		c := r.newReceipt(new(jobs.Job))
		c.save(stopped, "")
		hasList, hasReceipt := o.Store.Has(t.Context(), storage.Join(dir, failedName)), o.place().Receipt(t.Context(), c.name) != nil
		if hasList != written || hasReceipt != written {
			t.Errorf("%s has the list: %v, and the receipt: %v", dir, hasList, hasReceipt)
		}
	}
}
