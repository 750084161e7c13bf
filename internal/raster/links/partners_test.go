package links

import (
	"context"
	"errors"
	"os"
	"strings"
	"syscall"
	"testing"

	"halorun/internal/raster"
	"halorun/internal/storage"
	"halorun/internal/storage/anywhere"
	"halorun/internal/storage/local"
	"halorun/internal/testutil/testfacts"
	"halorun/internal/worker"
)

const onePixel = "P5 1 1 255\na"

func describePartner(t *testing.T, with raster.With, follows bool) (*Partner, error) {
	return DescribePartner(t.Context(), anywhere.Store{}, with, nil, func(string) bool { return follows })
}

// twoPartners returns partners with the names first and second, each of one file.
func twoPartners(t *testing.T) (all Partners) {
	dir := t.TempDir() + "/"
	for _, name := range []string{"first", "second"} {
		write(t, dir+name, []byte(onePixel), then)
		p, err := describePartner(t, raster.With{Name: name, File: dir + name}, true)
		must(t, err)
		all = append(all, p)
	}
	return all
}

func TestSumOfPartners(t *testing.T) {
	t.Parallel()
	all := twoPartners(t)
	for fact, edit := range map[string]func(*Partner){
		"name":   func(p *Partner) { p.Name = "third" },
		"file":   func(p *Partner) { p.File += "2" },
		"files":  func(p *Partner) { p.Files = &Set{Sum: "other"} },
		"sample": func(p *Partner) { p.Root.Sample = []byte{1} },
		"nodata": func(p *Partner) { p.Nodata = "7" },
	} {
		other := *all[1]
		edit(&other)
		if (Partners{all[0], &other}).Sum() == all.Sum() {
			t.Errorf("the %s of the last partner does not count", fact)
		}
	}
	if (Partners{all[1], all[0]}).Sum() == all.Sum() {
		t.Error("their order does not count")
	}
	if sum := Partners(nil).Sum(); sum != "" {
		t.Errorf("a job without partners has the sum %q", sum)
	}
}

func TestChangesOfAPartnerAreNoticed(t *testing.T) {
	t.Parallel()
	const otherPixel = "P5 1 1 255\nb"
	for name, c := range map[string]struct {
		change      func(path string)
		check, open error
	}{
		"nothing":      {func(string) {}, nil, nil},
		"only content": {func(path string) { write(t, path, []byte(otherPixel), then) }, ErrChanged, nil},
		"only time":    {func(path string) { write(t, path, []byte(onePixel), then.Add(-1e9)) }, ErrChanged, ErrChanged},
		"size":         {func(path string) { write(t, path, []byte(onePixel+" "), then) }, ErrChanged, ErrChanged},
		"removed":      {func(path string) { must(t, os.Remove(path)) }, storage.ErrUnseen, storage.ErrUnseen},
	} {
		all := twoPartners(t)
		c.change(all[1].File)
		if err := all.Check(t.Context(), local.Store{}); !errors.Is(err, c.check) || err != nil && !testfacts.States(err, "second") {
			t.Errorf("%s: Check returns %v, want %v", name, err, c.check)
		}
		f, err := all.From(local.Store{}, nil)(t.Context(), all[1].File)
		if !errors.Is(err, c.open) {
			t.Errorf("%s: opening returns %v, want %v", name, err, c.open)
		}
		if err == nil {
			f.Close()
		}
	}
}

// copyOf returns a store in memory that has the very files of the partners.
func copyOf(t *testing.T, all Partners) *inventory {
	v := new(inventory)
	for _, p := range all {
		info, err := local.Store{}.Describe(t.Context(), p.File)
		must(t, err)
		v.change(p.File, func(e *entry) { e.Info, e.content = info, onePixel })
	}
	return v
}

func TestUnreadablePartners(t *testing.T) {
	t.Parallel()
	all := twoPartners(t)
	v, last := copyOf(t, all), all[1].File
	must(t, all.Check(t.Context(), v))
	for _, verb := range []string{"open", "stat", "read"} {
		v.fail(verb+" "+last, errBroken)
		if err := all.Check(t.Context(), v); !errors.Is(err, errBroken) {
			t.Errorf("%s: Check returns %v", verb, err)
		}
		if verb == "read" {
			continue
		}
		if _, err := all.From(v, nil)(t.Context(), last); !errors.Is(err, errBroken) || v.open.Load() != 0 {
			t.Errorf("%s: opening returns %v, and %d files stay open", verb, err, v.open.Load())
		}
	}
}

func TestHostsReadOnlyThePartnersOfTheHead(t *testing.T) {
	t.Parallel()
	all := twoPartners(t)
	own, last := copyOf(t, all), all[1]
	own.change(last.File, func(e *entry) { e.content, e.Inode = "P5 1 1 255\nb", e.Inode+1 })
	if all.AreHere(t.Context(), own) || !all.AreHere(t.Context(), local.Store{}) {
		t.Error("a copy of the last partner is not told from its original")
	}
	l, to := connect(t, last.Files, local.Store{})
	for _, p := range all {
		f, err := all.From(own, &to)(t.Context(), p.File)
		must(t, err)
		got := make([]byte, len(onePixel))
		if _, err := f.ReadAt(got, 0); string(got) != onePixel {
			t.Errorf("%s: %q, %v", p.Name, got, err)
		}
		if asked := l.Messages.Load() > 0; asked != (p == last) {
			t.Errorf("%s: was the head asked? %v", p.Name, asked)
		}
		f.Close()
	}

	private := last.File + ".private"
	write(t, private, []byte(onePixel), then)
	if all.Holding(t.Context(), local.Store{}, last.File) != last.Files || all.Holding(t.Context(), local.Store{}, private) != nil {
		t.Error("Holding does not go by the files of each partner")
	}
	open := all.Opener(func(context.Context, *Partner) (storage.File, error) { panic("it opens a partner") })
	if _, err := open(t.Context(), private); err == nil {
		t.Error("a file beside a partner is opened")
	}
}

func TestWhatAPartnerMayBe(t *testing.T) {
	t.Parallel()
	dir := t.TempDir() + "/"
	for name, content := range map[string]string{
		"a.pgm": onePixel, "unknown": "no image", "z/.zarray": array, "broken.vrt": "<VRTDataset>",
		"m.vrt": string(mosaicOf(func(int, int) string { return "a.pgm" })),
	} {
		write(t, dir+name, []byte(content), then)
	}
	must(t, syscall.Mkfifo(dir+"pipe", 0o600))
	must(t, os.Mkdir(dir+"folder", 0o700))
	for _, c := range []struct {
		with    raster.With
		follows bool
		files   int // 0 if it is refused
		links   bool
		facts   string
	}{
		{with: raster.With{File: "a.pgm"}, follows: true, files: 1},
		{with: raster.With{File: "z"}, follows: true, files: 1, links: true},
		{with: raster.With{File: "m.vrt"}, follows: true, files: 2, links: true},
		{with: raster.With{File: "m.vrt"}, facts: "VRT"},
		{with: raster.With{File: "m.vrt", MayBeRaw: true}, files: 1},
		{with: raster.With{File: "broken.vrt", MayBeRaw: true}, follows: true},
		{with: raster.With{File: "broken.vrt", MayNeedReader: true}, follows: true, files: 1},
		{with: raster.With{File: "unknown"}},
		{with: raster.With{File: "unknown", MayBeRaw: true}, files: 1},
		{with: raster.With{File: "unknown", MayNeedReader: true}, files: 1},
		{with: raster.With{File: "folder", MayBeRaw: true}, facts: "/{name}"},
		{with: raster.With{File: "pipe", MayBeRaw: true}},
	} {
		c.with.Name, c.with.File = "other", dir+c.with.File
		p, err := describePartner(t, c.with, c.follows)
		if c.files == 0 {
			if !testfacts.States(err, strings.Fields("other "+c.facts)...) {
				t.Errorf("%+v: %v", c, err)
			}
			continue
		}
		must(t, err)
		f, err := onRank(t, p.Files).Open(t.Context(), local.Store{})
		must(t, err)
		if _, links := f.Object.(storage.Linker); links != c.links || p.Files.Files != c.files {
			t.Errorf("%+v: it has %d files; may it open others? %v", c, p.Files.Files, links)
		}
		f.Close()
	}
	missing, video := raster.With{Name: "other", File: dir + "missing", MayNeedReader: true}, &worker.Reader{Name: "video"}
	if _, err := DescribePartner(t.Context(), anywhere.Store{}, missing, video, nil); !testfacts.States(err, "other") {
		t.Errorf("a missing file: %v", err)
	}
}

func TestPartnersInAStore(t *testing.T) {
	t.Parallel()
	server, from := newStore(t)
	name := server.Address(sourceName(1, 1))
	p, err := DescribePartner(t.Context(), from, raster.With{File: name}, nil, func(string) bool { return true })
	must(t, err)
	must(t, Partners{p}.Check(t.Context(), from))
	server.Set(name, images()[sourceName(1, 2)])
	if err := (Partners{p}).Check(t.Context(), from); !errors.Is(err, ErrChanged) {
		t.Errorf("Check returns %v", err)
	}
	if _, err := openOne(t.Context(), from, server.Address("t/")); !testfacts.States(err, "/{name}") {
		t.Errorf("a prefix: %v", err)
	}
}
