package folder

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"strings"
	"syscall"
	"testing"

	"halorun/internal/platform"
	"halorun/internal/raster/links"
	"halorun/internal/storage"
	"halorun/internal/storage/anywhere"
	"halorun/internal/storage/remote/remotetest"
	"halorun/ranks"
	"halorun/ranks/checkpoint"
)

func newStore(t *testing.T) (*remotetest.Server, anywhere.Store) {
	server := remotetest.New(t, remotetest.S3)
	return server, anywhere.Store{Remote: server.Launcher()}
}

func TestChangedObjectIsNotTheOutput(t *testing.T) {
	server, store := newStore(t)
	job := &Job{Output: server.Address("out"), Store: store}
	set := func(key, content string) { server.Set(server.Address("out/"+key), []byte(content)) }
	for _, c := range []struct {
		out, format, key string // key gets other bytes of the same size
		stays            bool
	}{
		{"a.png", "", "a.png", false}, {"a.png", "", "a.png.aux", true},
		{"a.zarr", "ome-zarr", "a.zarr/0/c/0", false}, {"a.zarr", "ome-zarr", "a.zarr/notes.txt", true},
		{"a.dzi", "dzi", "a.dzi", false}, {"a.dzi", "dzi", "a_files/0/0_0.png", false}, {"a.dzi", "dzi", "a.png", true},
	} {
		for key := range strings.FieldsSeq("a.png a.zarr/0/c/0 a.zarr/zarr.json a.dzi a_files/0/0_0.png") {
			set(key, "x")
		}
		r := &Record{State: Done, Out: c.out, Folder: c.format}
		must(t, toStore{}.describe(t.Context(), job, r))
		set(c.key, "y")

		outputs := NewOutputs(t.Context(), store, job.Output)
		longer, gone := *r, Record{State: Done, Out: "gone" + c.out, Folder: c.format}
		longer.Bytes++
		if r.IsAmong(t.Context(), outputs) != c.stays || longer.IsAmong(t.Context(), outputs) || gone.IsAmong(t.Context(), outputs) {
			t.Errorf("%+v: misjudged", c)
		}
		outputs.Close()
	}

	job.Output = "s3://" + remotetest.MissingBucket
	outputs := NewOutputs(t.Context(), store, job.Output)
	defer outputs.Close()
	for _, r := range []*Record{{State: Done, Out: "a.png"}, {State: Done, Out: "a.zarr", Folder: "ome-zarr"}} {
		if r.IsAmong(t.Context(), outputs) || outputs.Err() == nil || (toStore{}).describe(t.Context(), job, r) == nil {
			t.Errorf("%s: the missing bucket is not reported", r.Out)
		}
	}
}

// draftCalls notes the calls that complete a draft, and lets one of them fail.
type draftCalls struct {
	storage.Writer
	storage.Target
	fails string
	made  []string
}

func (d *draftCalls) call(name string, err error) error {
	d.made = append(d.made, name)
	if name == d.fails {
		return syscall.EIO
	}
	return err
}

func (d *draftCalls) Sync(context.Context) error { return d.call("sync", nil) }
func (d *draftCalls) Close() error               { return d.call("close", d.Writer.Close()) }

func (d *draftCalls) Commit(ctx context.Context, durable bool) error {
	if err := d.call(map[bool]string{false: "commit", true: "commit-durably"}[durable], nil); err != nil {
		return err
	}
	return d.Target.Commit(ctx, false)
}

// newDrafts returns the drafts of a process that writes the job's output folder.
func newDrafts(t *testing.T, job *Job) *draftStore {
	t.Helper()
	if job.Output == "" {
		job.Output = t.TempDir()
		job.Temp = job.Output + "/.temp"
	}
	_, err := job.destination().share(job)
	must(t, err)
	s := new(draftStore)
	s.begin(t.Context(), job, "m", true)
	return s
}

// An output gets its name only after all its bytes are safe.
func TestOrderOfACommit(t *testing.T) {
	server, store := newStore(t)
	for _, c := range []struct {
		job         Job
		fails, want string
	}{
		{Job{}, "", "close commit"},
		{Job{Options: ranks.Options{Fsync: true}}, "", "sync close commit-durably"},
		{Job{Checkpoint: checkpoint.Options{Mode: checkpoint.All}}, "", "sync close commit-durably"},
		{Job{Options: ranks.Options{Fsync: true}}, "sync", "sync close"},
		{Job{}, "close", "close"},
		{Job{}, "commit", "close commit"},
		{Job{Output: server.Address("out"), Store: store}, "commit", "close commit"},
	} {
		drafts := newDrafts(t, &c.job)
		if c.job.Temp == "" {
			server.Set(server.Address("out/a.pgm"), []byte("an earlier result"))
		}
		p, err := drafts.create(&Entry{N: 1, Out: "a.pgm"}, "")
		must(t, err)
		must(t, p.file.WriteAt(t.Context(), 0, []byte(pixel)))
		calls, r := &draftCalls{Writer: p.file, Target: p.Target, fails: c.fails}, &Record{Out: "a.pgm"}
		p.file, p.Target = calls, calls

		err = p.commit(r)
		if got := strings.Join(calls.made, " "); got != c.want || errors.Is(err, syscall.EIO) != (c.fails != "") {
			t.Errorf("%s: %v; want %s", got, err, c.want)
		}
		if err == nil && (r.Bytes != int64(len(pixel)) || r.Durable != strings.Contains(c.want, "sync")) {
			t.Errorf("%s: %+v", c.want, r)
		}
		drafts.clear()
		if left, _ := os.ReadDir(c.job.Temp); len(left) > 1 { // the mark stays
			t.Errorf("%q fails and leaves %v", c.fails, left)
		}
	}
}

// A member writes the output folder only if the mark proves that it is the Dispatcher's.
func TestMarkProvesTheOutputFolder(t *testing.T) {
	for about, c := range map[string]struct {
		change          func(*mark)
		byFile, byInode bool // the verdicts with a mark, and without one on a full disk
	}{
		"the same":        {func(*mark) {}, true, true},
		"a shared disk":   {func(k *mark) { k.Boot, k.Device = "another", k.Device+1 }, true, false},
		"another machine": {func(k *mark) { k.Boot = "another" }, true, false},
		"another device":  {func(k *mark) { k.Device++ }, false, false},
		"a copy":          {func(k *mark) { k.Inode++ }, false, false},
		"other bytes":     {func(k *mark) { k.Content[31]++ }, false, true},
		"more bytes":      {func(k *mark) { k.Content = k.Content[:31] }, false, true},
	} {
		dir := t.TempDir()
		m := &Member{job: &Job{Output: dir, Temp: dir + "/temp"}, boot: platform.Boot()}
		named, err := toDisk{}.share(m.job)
		must(t, err)
		st, err := os.Stat(dir)
		must(t, err)
		nameless := mark{Content: make([]byte, 32), Boot: m.boot, Device: deviceOf(st), Inode: inodeOf(st)}
		c.change(&named)
		c.change(&nameless)
		if (toDisk{}).canWrite(m, named) != c.byFile || (toDisk{}).canWrite(m, nameless) != c.byInode {
			t.Errorf("%s: misjudged", about)
		}
	}
}

func TestBufferedFilesAreTheLatest(t *testing.T) {
	var buffers [2]*outputBuffer
	for i := range buffers {
		var err error
		buffers[i], err = newOutputBuffer()
		must(t, err)
		defer buffers[i].Close()
	}
	from, to, ctx := buffers[0], buffers[1], t.Context()
	must(t, errors.Join(from.Put(ctx, "a", []byte("old")), from.Put(ctx, "a", []byte("new")), from.Put(ctx, "b", []byte("b"))))
	must(t, from.copyTo(ctx, to))
	if got, err := to.Get(ctx, "a"); err != nil || string(got) != "new" || to.small(ctx) != nil {
		t.Errorf("%q, %v", got, err)
	}
	if _, err := to.Get(ctx, "c"); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("a missing file: %v", err)
	}
	to.Close()
	if from.copyTo(ctx, to) == nil {
		t.Error("a failed copy is not reported")
	}
}

// With Job.Update, a record has a checksum of its output, whichever way that was committed.
func TestOutputsOfAnUpdateAreMeasured(t *testing.T) {
	drafts := newDrafts(t, &Job{Update: true})
	e, small, streamed := &Entry{N: 1, Out: "sub/a.pgm"}, &Record{Out: "sub/a.pgm"}, &Record{Out: "sub/a.pgm"}
	if !drafts.putNew(e, []byte(pixel), small) {
		t.Fatal("a new output was not written")
	}
	p, err := drafts.create(e, "")
	must(t, err)
	must(t, p.file.WriteAt(t.Context(), 0, []byte(otherPixel)))
	if !strings.HasPrefix(p.Draft(), drafts.job.Temp) {
		t.Errorf("a lost rank would leave %s among the outputs", p.Draft())
	}
	must(t, p.commit(streamed))
	if small.Written == nil || streamed.Written == nil || string(small.Written) == string(streamed.Written) {
		t.Errorf("checksums %x and %x", small.Written, streamed.Written)
	}
}

func TestOutputCannotBeCreated(t *testing.T) {
	drafts := newDrafts(t, new(Job))
	write(t, drafts.job.Output+"/file", "")
	write(t, drafts.job.Output+"/a.zarr/precious", "")
	for _, out := range []string{"file/a.pgm", "a.zarr"} {
		if _, err := drafts.create(&Entry{N: 1, Out: out}, ""); err == nil {
			t.Errorf("%s was created", out)
		}
	}
}

// Even with Entry.Replace, an output of many files never replaces a file of its own image.
func TestFolderWithAnInputIsNotReplaced(t *testing.T) {
	for input, refused := range map[string]bool{"elsewhere": false, "inside": true, "a source inside": true} {
		drafts := newDrafts(t, new(Job))
		dir := drafts.job.Output
		write(t, dir+"/a.zarr/zarr.json", "{}")
		e := write(t, dir+"/a.zarr/0/c/0", pixel)
		switch input {
		case "elsewhere":
			e = writeMosaic(t, dir)
		case "a source inside":
			write(t, dir+"/0.vrt", vrtOf("a.zarr/0/c/0")) // so that it is not the first source
			e = write(t, dir+"/a.vrt", vrtOf("0.vrt"))
			var err error
			e.Links, err = links.Survey(t.Context(), e.Store, e.In)
			must(t, err)
		}
		e.Out, e.Replace = "a.zarr", true
		p, err := drafts.create(e, "")
		if errors.As(err, new(*storage.KeptError)) != refused || (err == nil) == refused {
			t.Errorf("%s: %v", input, err)
		}
		p.abort()
	}
}
