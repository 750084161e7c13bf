package sink

import (
	"context"
	"os"
	"testing"
	"time"

	"halorun/internal/storage"
	"halorun/ranks/checkpoint"
)

func TestOldContentOfADraftIsDropped(t *testing.T) {
	forKinds(t, func(t *testing.T, s setup) {
		play(t, s.recording(checkpoint.Every), func(j *job) {
			j.advance(2)
			j.replace(0)
			j.must(os.Truncate(j.draft, 9000))
			j.finish()
		})
	}, "segments in order", "segments apart", "serial file", "pyramid")
}

func TestWritersSyncOnRequestAndClose(t *testing.T) {
	forKinds(t, func(t *testing.T, s setup) {
		for _, fsync := range []bool{false, true} {
			play(t, s.with(func(c *Config) { c.Fsync = fsync }), func(j *job) {
				j.finish()
				for id := range j.members {
					j.equal("synced", j.count(id, "sync") > 0, fsync && j.count(id, "write") > 0)
				}
				j.equal("open files", j.open.Load(), 0)
			})
		}
	}, "rows in a file", "serial file", "segments apart", "pyramid", "folder")
}

func TestDraftIsSyncedBeforeItIsClosed(t *testing.T) {
	play(t, kinds["serial file"].onHosts("a").with(withFsync), func(j *job) {
		j.on(0, "close", func() error {
			j.equal("synced before closing", j.count(0, "sync") > 0, true)
			return nil
		})
		j.finish()
	})
}

// otherView is a store on another machine, which may have other attributes for the draft.
type otherView struct {
	storage.Store
	named, written func(*storage.Info)
}

type otherObject struct {
	storage.Object
	change func(*storage.Info)
}

type otherWriter struct {
	storage.Writer
	change func(*storage.Info)
}

func (v otherView) Open(ctx context.Context, name string) (storage.Object, error) {
	o, err := v.Store.Open(ctx, name)
	return otherObject{o, v.named}, err
}

func (v otherView) Write(ctx context.Context, name string) (storage.Writer, error) {
	w, err := v.Store.Write(ctx, name)
	return otherWriter{w, v.written}, err
}

func (o otherObject) Stat(ctx context.Context) (storage.Info, error) {
	info, err := o.Object.Stat(ctx)
	info.Boot = "another machine"
	o.change(&info)
	return info, err
}

func (w otherWriter) Stat(ctx context.Context) (storage.Info, error) {
	info, err := w.Writer.Stat(ctx)
	w.change(&info)
	return info, err
}

func TestMemberWritesOnlyTheHeadsFile(t *testing.T) {
	past := time.Unix(1e9, 0)
	same := func(*storage.Info) {}
	inode := func(i *storage.Info) { i.Inode++ }
	device := func(i *storage.Info) { i.Device++ }
	for name, c := range map[string]struct {
		named, written func(*storage.Info)
		want           bool
	}{
		"mounted":                 {device, device, true},
		"mirrored":                {inode, inode, false},
		"replaced since opening":  {same, inode, false},
		"remounted since opening": {same, device, false},
		"other size":              {func(i *storage.Info) { i.Size++ }, same, false},
		"clone of the disk":       {func(i *storage.Info) { i.ModTime = past.UnixNano() }, same, false},
	} {
		play(t, kinds["segments apart"].onHosts("a").with(placedAtEnd), func(j *job) {
			j.config = func(config *Config) { config.File.Store = otherView{config.File.Store, c.named, c.written} }
			j.join('b')
			j.on(0, "step Finish", func() error { return os.Chtimes(j.draft, past, past) })
			j.finish()
			j.equal(name, j.count(1, "write") > 0, c.want)
		})
	}
}
