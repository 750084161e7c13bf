package job

import (
	"context"
	"errors"
	"testing"

	"github.com/zeebo/xxh3"

	"halorun/internal/storage"
	"halorun/internal/storage/anywhere"
	"halorun/internal/storage/remote/remotetest"
)

func TestOnlyADiskGetsTheLastFilesOfAStoppedJob(t *testing.T) {
	server := remotetest.New(t, remotetest.S3)
	stopped, stop := context.WithCancel(t.Context())
	stop()
	for dir, written := range map[string]bool{t.TempDir(): true, server.Address("out"): false} {
		o := Options{Store: anywhere.Store{Remote: server.Launcher()}, Checkpoint: Checkpoint{Root: dir, Shared: true, Resume: true}}
		o.setDefaults()
		r := &run{Options: &o, report: new(Report)}
		f := &folderJob{batch: &batch{run: r, conversion: &conversion{into: dir}, tally: &tally{failures: []failure{{"a", "bad"}}}}}
		_, err := f.writeFailed(stopped, false)
		if (err == nil) != written || err != nil && !errors.Is(err, context.Canceled) {
			t.Errorf("%s: %v", dir, err)
		}
		(&receipt{run: r, name: "a", key: xxh3.New128()}).save(stopped, "")
		hasList, hasReceipt := o.Store.Has(t.Context(), storage.Join(dir, failedName)), o.place().Receipt(t.Context(), "a") != nil
		if hasList != written || hasReceipt != written {
			t.Errorf("%s has the list: %v, and the receipt: %v", dir, hasList, hasReceipt)
		}
	}
}
