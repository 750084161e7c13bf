package job

import (
	"bytes"
	"context"
	"errors"
	stdimage "image"
	"image/gif"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/iotest"

	"halorun/internal/raster"
	"halorun/internal/raster/links"
	"halorun/internal/storage"
	"halorun/internal/testutil/testfacts"
	"halorun/launcher/jobs"
)

func TestOpenRefusesWhatIsNoImage(t *testing.T) {
	s := newImageSite(t)
	s.write(s.address("folder/a.pgm"), rampPGM(4))
	folder, err := os.Open(s.dir)
	s.must(err)
	defer folder.Close()

	for name, want := range map[string]error{
		s.dir: ErrFolder, s.address("folder"): ErrFolder, s.address("folder/"): ErrFolder,
		s.path("none"): fs.ErrNotExist, s.address("none"): fs.ErrNotExist, "-": nil,
	} {
		if _, err := Open(t.Context(), s.Store, name, folder); Status(err) != StatusInput || (want != nil && !errors.Is(err, want)) {
			t.Errorf("%s: %v", name, err)
		}
	}
}

// INPUT begins where the caller has stopped reading stdin.
func TestOpenReadsTheRestOfStdin(t *testing.T) {
	s := newImageSite(t)
	for _, before := range []string{"", "header"} {
		stdin, err := os.Open(s.write("stdin", before+"image"))
		s.must(err)
		defer stdin.Close()
		_, err = stdin.Seek(int64(len(before)), io.SeekStart)
		s.must(err)

		in, err := Open(t.Context(), s.Store, "-", stdin)
		s.must(err)
		got, err := io.ReadAll(io.NewSectionReader(in.Image(t.Context()), 0, 100))
		s.must(err, in.Close())
		if string(got) != "image" {
			t.Errorf("after %q: %q", before, got)
		}
	}
}

// unreadableObject is an object that can be described, but not read.
type unreadableObject struct {
	storage.Object
	stat error
}

func (u unreadableObject) Stat(context.Context) (storage.Info, error) {
	return storage.Info{Size: 1}, u.stat
}

func (unreadableObject) ReadAt(context.Context, int64, ...[]byte) (int, error) {
	return 0, iotest.ErrTimeout
}

// A file that cannot be read has no checksum, which would be that of a shorter file.
func TestChecksumsReportErrors(t *testing.T) {
	s := newImageSite(t)
	h := inputHasher{full: true}
	for stat, want := range map[error]error{nil: iotest.ErrTimeout, fs.ErrClosed: fs.ErrClosed} {
		if sum, err := h.Sum(storage.File{Context: t.Context(), Object: unreadableObject{stat: stat}}, 1, nil); err != want {
			t.Errorf("%q, %v; want %v", sum, err, want)
		}
	}

	set, err := links.DescribeFiles(t.Context(), s.Store, s.writeVRT("in.vrt", "in.pgm"))
	s.must(err)
	ended, end := context.WithCancel(t.Context())
	end()
	rec := &jobRecord{Request: &Request{Checkpoint: Checkpoint{Full: true}}, job: new(jobs.Job)}
	if err := rec.recordLinks(ended, set); !errors.Is(err, context.Canceled) {
		t.Errorf("the files of a stopped job: %v", err)
	}

	withPartner(s)
	r := newRun(s.withDefaults(), nil)
	j, err := r.newImageJob(t.Context())
	s.must(err)
	defer j.img.close()
	for _, name := range []string{"p.pgm", "in.pgm"} {
		s.apply(removing(name))
		if name == "in.pgm" {
			j.img.object = unreadableObject{}
		}
		if _, err := r.openRecord(t.Context(), j.img); Status(err) != StatusInput || !testfacts.States(err, name) {
			t.Errorf("without %s: %v", name, err)
		}
	}
}

func TestFullChecksumOfALargeFile(t *testing.T) {
	sum := func(full bool, size int64, content string) string {
		sum, _ := inputHasher{full: full}.fullSum(strings.NewReader(content), size)
		return sum
	}
	for _, c := range []struct {
		full    bool
		size    int64
		differs bool
	}{{false, smallInput, true}, {false, smallInput + 1, false}, {true, smallInput + 1, true}} {
		if (sum(c.full, c.size, "ab") != sum(c.full, c.size, "ac")) != c.differs {
			t.Errorf("%+v: the checksum is %q", c, sum(c.full, c.size, "ab"))
		}
	}
}

// The advice for an INPUT of several pages names the options that suit OUTPUT.
func TestAdviceForSeveralPages(t *testing.T) {
	for format, combines := range map[string]bool{"png": true, "gif": true, "tiff": false, "dzi": false} {
		s := &inspector{Request: &Request{Input: "in.tif"}}
		err := s.withPageRemedy(s.inputError(&raster.PagesError{Pages: 3}), format)
		if Status(err) != StatusInput || testfacts.States(err, "project=max") != combines {
			t.Errorf("%s: %v", format, err)
		}
	}
}

func TestPatternsOfPartners(t *testing.T) {
	for name, c := range map[string]struct {
		pattern        string
		many, stacked  *Many
		page, lastPage int
		valid          bool
	}{
		"a page":             {pattern: "{page}.tif", page: 2, valid: true},
		"each page":          {pattern: "{page}.tif", many: &Many{Pages: true}, valid: true},
		"no page":            {pattern: "{page}.tif"},
		"a range of pages":   {pattern: "{page}.tif", page: 2, lastPage: 3},
		"a number":           {pattern: "{n}.tif", many: new(Many), valid: true},
		"a number, of stack": {pattern: "{n}.tif", stacked: new(Many)},
		"a name, of stack":   {pattern: "{stem}.tif", stacked: new(Many), valid: true},
		"a star":             {pattern: "*.tif", many: new(Many), valid: true},
		"an unknown field":   {pattern: "{none}.tif"},
	} {
		for option, partner := range map[string]string{"with": "p", "mask": raster.MaskName} {
			o := &Request{Input: "in/*.tif", Output: "out.tif", Many: c.many, Stacked: c.stacked}
			o.Read.Page, o.Read.LastPage, o.Read.With = c.page, c.lastPage, []raster.With{{Name: partner, File: c.pattern}}
			_, err := o.pairing(o.Recipe)
			if refusal, _ := errors.AsType[*OptionError](err); (err == nil) != c.valid || (err != nil && refusal.Option != option) {
				t.Errorf("%s, option %s: %v", name, option, err)
			}
		}
	}
}

func TestRefusedOutputOptions(t *testing.T) {
	for option, change := range map[string]func(*Request){
		"compression":    func(o *Request) { o.Compression = "lzw" },
		"pyramid-filter": func(o *Request) { o.Filter = "nearest" },
		"output-name":    func(o *Request) { o.Many.Name = "{none}" },
		"page":           func(o *Request) { o.Many.Pages, o.Ops = true, []string{"exec:command=cat,halo-t=1"} },
		"with":           func(o *Request) { o.Read.With, o.Ops = []raster.With{{Name: "p", File: "{"}}, []string{"calc:expr=p"} },
		"":               func(o *Request) { o.Many.Pages, o.Ops = true, []string{"exec:command=cat"} },
	} {
		o := &Request{Input: "in", Output: "out", Many: new(Many)}
		change(o)
		got, err := "", o.CheckOutput()
		if refusal, ok := errors.AsType[*OptionError](err); ok {
			got = refusal.Option
		}
		if got != option || (err == nil) != (option == "") {
			t.Errorf("option %q: %v", option, err)
		}
	}
}

// Blocks and levels need no format for many images, since they imply TIFF.
func TestTilingImpliesTIFF(t *testing.T) {
	o := &Request{Input: "in", Output: "out", Many: new(Many)}
	o.Pyramid, o.Filter = true, "nearest"
	for _, o.Compression = range []string{"", "lzw"} {
		if r, err := o.withFormat(); err != nil || (o.Compression != "" && r.Format != "tiff") {
			t.Errorf("compression %q: format %q, %v", o.Compression, r.Format, err)
		}
	}
}

func TestTableTakesTheNameOfInput(t *testing.T) {
	for _, c := range []struct {
		Request
		pattern, want string // "" for an error
	}{
		{Request{Input: "in/a.tif"}, "{stem}.csv", "a.csv"},
		{Request{Input: "in/a", Stacked: new(Many)}, "{stem}.csv", "a.csv"},
		{Request{Input: "in/a[1].tif"}, "{stem}.csv", "a[1].csv"},
		{Request{Input: "in/*.tif", Stacked: new(Many)}, "{stem}.csv", ""},
		{Request{Input: "-"}, "{stem}.csv", ""},
		{Request{Input: "in/a.tif"}, "{none}.csv", ""},
	} {
		name := c.pattern
		if err := ParseTable(&c.Request, &name); (err != nil) != (c.want == "") || (err == nil && filepath.Base(name) != c.want) {
			t.Errorf("%s for %s: %s, %v", c.pattern, c.Input, name, err)
		}
	}
}

// Work begins during a listing only if no output can appear in the rest of it.
func TestEarlyStartInAStore(t *testing.T) {
	for _, c := range []struct {
		input, output string
		early         bool
	}{{"in", "out", true}, {"a/in", "a", false}, {"in/*.tif", "out", true}, {"a/in/*.tif", "a", false}, {"a/*/b.tif", "a/out", false}} {
		in := &inputList{Request: &Request{Input: "s3://b/" + c.input}, skip: "s3://b/" + c.output}
		if got := (remoteInputs{}).allowsEarlyStart(in); got != c.early {
			t.Errorf("%+v: %t", c, got)
		}
	}
}

// All steps read the version of an object that the first one has opened.
func TestObjectStaysPinned(t *testing.T) {
	s := newImageSite(t)
	withInputInStore(s)
	var open inheritedFiles
	defer open.close()
	file, object, err := remoteInputs{}.openRoot(t.Context(), &open, s.Store, s.Input, s.Input, nil)
	s.must(err)
	first, err := object.Stat(t.Context())
	s.must(err)

	s.write(s.Input, rampPGM(5))
	again, err := storage.Open(t.Context(), file.Store, s.Input)
	s.must(err)
	defer again.Close()
	if now, err := again.Stat(); err != nil || now.Tag != first.Tag {
		t.Errorf("the tag was %s, and is %s, %v", first.Tag, now.Tag, err)
	}
}

// A file whose header is spread all over it is downloaded only once, and ranks inherit the copy.
func TestRanksInheritADownload(t *testing.T) {
	s := newImageSite(t)
	var animation bytes.Buffer
	s.must(gif.Encode(&animation, stdimage.NewGray(stdimage.Rect(0, 0, 4, 4)), nil))
	s.Input = s.write(s.address("in.gif"), animation.String()+strings.Repeat("\x00", 1<<20))
	img, err := (&inspector{Request: s.withDefaults()}).inspect(t.Context())
	defer img.close()
	if err != nil || img.job.Input.FD == 0 {
		t.Errorf("the descriptor is %d, %v", img.job.Input.FD, err)
	}
}

func TestStreamWithoutATemporaryFolder(t *testing.T) {
	s := newImageSite(t)
	t.Setenv("TMPDIR", s.path("none"))
	if _, err := Open(t.Context(), s.Store, os.DevNull, nil); Status(err) != StatusFailed || !testfacts.States(err, "TMPDIR") {
		t.Errorf("status %d, %v", Status(err), err)
	}
}
