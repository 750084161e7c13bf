package folder

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"strings"
	"testing"
	"time"

	"halorun/internal/raster"
	"halorun/internal/raster/links"
	"halorun/internal/recipe"
	"halorun/internal/storage"
	"halorun/internal/storage/anywhere"
	"halorun/internal/storage/local"
	"halorun/ranks/checkpoint"
)

// keeper returns its sums, or fails in one of its methods.
type keeper struct{ sum, partnerSum, fails string }

func (k *keeper) failure(method string) error { return map[string]error{k.fails: errFault}[method] }

func (k *keeper) Sum(storage.File, int64, *links.Set) (string, error) { return k.sum, k.failure("Sum") }

func (k *keeper) PartnerSum(context.Context, *links.Partner) (string, error) {
	return k.partnerSum, k.failure("PartnerSum")
}

func (k *keeper) Draft(ctx context.Context, path string, _ [32]byte, _ storage.Options) (storage.Target, error) {
	if err := k.failure("Draft"); err != nil {
		return nil, err
	}
	return local.Store{}.Create(ctx, path, storage.Options{})
}

func vrtOf(source string) string {
	return `<VRTDataset rasterXSize="1" rasterYSize="1"><VRTRasterBand dataType="Byte" band="1"><SimpleSource>
		<SourceFilename relativeToVRT="1">` + source + `</SourceFilename></SimpleSource></VRTRasterBand></VRTDataset>`
}

// writeMosaic writes a.vrt and its source.pgm.
func writeMosaic(t *testing.T, dir string) *Entry {
	t.Helper()
	write(t, dir+"/source.pgm", pixel)
	e := write(t, dir+"/a.vrt", vrtOf("source.pgm"))
	var err error
	e.Links, err = links.Survey(t.Context(), e.Store, e.In)
	must(t, err)
	e.Size, e.ModTime = e.Links.Bytes, e.Links.ModTime
	return e
}

func partnerAt(t *testing.T, store anywhere.Store, path string) links.Partners {
	t.Helper()
	p, err := links.DescribePartner(t.Context(), store, raster.With{Name: "m", File: path}, nil, func(string) bool { return true })
	must(t, err)
	return links.Partners{p}
}

// preparedIn returns a Dispatcher that is ready to write into dir/out.
func preparedIn(t *testing.T, dir string) *Dispatcher {
	t.Helper()
	must(t, os.MkdirAll(dir+"/out", 0o777))
	d := newDispatcher(t, Job{Output: dir + "/out", Temp: dir + "/out/.temp"}, 0)
	must(t, d.prepare())
	t.Cleanup(d.Close)
	return d
}

// A large image finds the tiles of an earlier attempt only if all that decides them is the same.
func TestKeyOfALargeImage(t *testing.T) {
	dir := t.TempDir()
	var d *Dispatcher
	var l *largeJob
	var k *keeper
	keyAfter := func(change func()) string {
		d, k, l = preparedIn(t, dir), new(keeper), &largeJob{Entry: write(t, dir+"/a.pgm", pixel), Record: new(Record)}
		d.Keeper, l.Entry.With = k, links.Partners{{Files: new(links.Set)}}
		change()
		header := recordOf(t, l.Entry)
		l.Record.ModTime, l.Record.Sample = header.ModTime, header.Sample
		out, err := d.openLarge(t.Context(), l)
		must(t, err)
		out.abort()
		return l.Job.Checkpoint.Prefix
	}
	plain := keyAfter(func() {})
	if keyAfter(func() {}) != plain {
		t.Error("the same image has another key")
	}
	for about, change := range map[string]func(){
		"job":     func() { d.job.Checkpoint.ID[0]++ },
		"ledger":  func() { d.job.Checkpoint.Dir = "other" },
		"input":   func() { l.Entry.In = write(t, dir+"/b.pgm", pixel).In },
		"page":    func() { l.Entry.Page = 2 },
		"output":  func() { l.Entry.Out = "b.pgm" },
		"content": func() { write(t, l.Entry.In, otherPixel) },
		"time": func() {
			l.Entry.ModTime += 2e9
			must(t, os.Chtimes(l.Entry.In, time.Time{}, time.Unix(0, l.Entry.ModTime)))
		},
		"full sum":    func() { k.sum = "b" },
		"partner":     func() { l.Entry.With[0].Files.Sum = "b" },
		"partner sum": func() { k.partnerSum = "b" },
		"revisions":   func() { l.Record.Revisions = recipe.Revisions{"blur": 2} },
		"scale":       func() { l.Job.Measured = new(raster.Scale) },
		"results":     func() { l.Job.Results = []recipe.Kind{{Bands: 2}} },
		"operations":  func() { l.Job.Ops = []string{"invert"} },
	} {
		if keyAfter(change) == plain {
			t.Errorf("the key ignores the %s", about)
		}
	}
}

// beginLarge returns two members, of which the first has returned an image as large. before runs
// after the member has read the header.
func beginLarge(t *testing.T, d *Dispatcher, e *Entry, before func()) []*service {
	t.Helper()
	d.Add(e)
	d.End()
	members, l := join(t, d, "ab"), &largeJob{Entry: e, Record: recordOf(t, e)}
	members[0].ask(t)
	before()
	must(t, members[0].handle(&report{Kind: tellLarge, Large: l}, nil))
	d.outputs.Wait()
	return members
}

func (s *service) tell(t *testing.T, v verdict) {
	t.Helper()
	must(t, s.handle(&report{Kind: tellVerdict, Verdict: &v}, nil))
	s.outputs.Wait()
}

// A large image whose files change at any time fails, and leaves no output.
func TestLargeImageIsOfOneVersion(t *testing.T) {
	var dir string
	var k *keeper
	for about, c := range map[string]struct {
		mosaic, early bool // early: before the output is opened
		change        func()
		want          string // the kind of failure
	}{
		"nothing":          {false, false, func() {}, ""},
		"nothing of many":  {true, false, func() {}, ""},
		"content, early":   {false, true, func() { write(t, dir+"/a.pgm", otherPixel) }, IOError},
		"time, early":      {false, true, func() { must(t, os.Chtimes(dir+"/a.pgm", time.Time{}, time.Unix(1, 0))) }, IOError},
		"removed, early":   {false, true, func() { must(t, os.Remove(dir+"/a.pgm")) }, IOError},
		"content":          {false, false, func() { write(t, dir+"/a.pgm", otherPixel) }, IOError},
		"removed":          {false, false, func() { must(t, os.Remove(dir+"/a.pgm")) }, ""},
		"partner":          {false, false, func() { write(t, dir+"/m.pgm", otherPixel) }, IOError},
		"source":           {true, false, func() { write(t, dir+"/source.pgm", pixel+" ") }, IOError},
		"root":             {true, false, func() { write(t, dir+"/a.vrt", strings.Replace(vrtOf("source.pgm"), "\n", " ", 1)) }, IOError},
		"no sum":           {false, true, func() { k.fails = "Sum" }, BadData},
		"no partner's sum": {false, true, func() { k.fails = "PartnerSum" }, BadData},
		"no draft":         {false, true, func() { k.fails = "Draft" }, IOError},
		"no commit":        {false, false, func() { write(t, dir+"/out/a.pgm/in the way", "") }, IOError},
	} {
		dir, k = t.TempDir(), new(keeper)
		d, e := preparedIn(t, dir), write(t, dir+"/a.pgm", pixel)
		if c.mosaic {
			e = writeMosaic(t, dir)
		}
		d.Keeper, e.With = k, partnerAt(t, e.Store, write(t, dir+"/m.pgm", pixel).In)
		early, late := func() {}, c.change
		if c.early {
			early, late = late, early
		}
		members := beginLarge(t, d, e, early)
		late()
		for _, s := range members {
			s.tell(t, verdict{N: 1, Epoch: 1, Done: true})
		}
		_, unread := os.ReadFile(dir + "/out/a.pgm")
		if all := d.Recorded(); len(all) != 1 || all[0].Kind != c.want || (unread == nil) != (c.want == "") {
			t.Errorf("%s: %+v; the output: %v", about, all, unread)
		}
	}
}

// The output is committed only when each member of the epoch has finished its part of this image.
func TestLargeImageNeedsAllVerdicts(t *testing.T) {
	for about, c := range map[string]struct {
		second verdict
		want   string // the state in the journal
	}{
		"done":          {verdict{N: 1, Epoch: 1, Done: true, Notices: []string{"a notice"}}, Done},
		"interrupted":   {verdict{N: 1, Epoch: 1}, ""},
		"an old epoch":  {verdict{N: 1, Done: true}, ""},
		"another image": {verdict{N: 2, Epoch: 1, Done: true}, ""},
		"failed":        {verdict{N: 1, Epoch: 1, Failed: &Record{N: 1, State: Failed}}, Failed},
		"a full disk":   {verdict{N: 1, Epoch: 1, Failed: &Record{N: 1, State: Failed, Reason: "full"}, Fatal: true}, ""},
	} {
		dir := t.TempDir()
		d := preparedIn(t, dir)
		members := beginLarge(t, d, write(t, dir+"/a.pgm", pixel), func() {})
		for range 2 {
			members[0].tell(t, verdict{N: 1, Epoch: 1, Done: true})
		}
		members[1].tell(t, c.second)

		r := append(d.Recorded(), new(Record))[0]
		_, err := os.Stat(dir + "/out/a.pgm")
		if r.State != c.want || errors.Is(err, fs.ErrNotExist) == (c.want == Done) || len(r.Notices) != len(c.second.Notices) {
			t.Errorf("%s: %+v; the output: %v", about, r, err)
		}
		if members[0].got(orderFail) != c.second.Fatal {
			t.Errorf("%s: the job's failure is %v", about, d.refusal())
		}
	}
}

func TestOnlyTheImagesOwnLedgerIsRemoved(t *testing.T) {
	dir := t.TempDir()
	for _, name := range []string{"large-a-0.seg", "large-b-0.seg"} {
		write(t, dir+"/"+name, "")
	}
	for i, o := range []checkpoint.Options{{Mode: checkpoint.Off, Dir: dir}, {Mode: checkpoint.All, Dir: dir}} {
		(&Job{Checkpoint: o}).removeLedger("large-a-")
		if left, _ := os.ReadDir(dir); len(left) != 2-i || left[len(left)-1].Name() != "large-b-0.seg" {
			t.Errorf("mode %v leaves %v", o.Mode, left)
		}
	}
}

// A large image fails if one host keeps losing its ranks, unless progress excuses that.
func TestLossesDuringALargeImage(t *testing.T) {
	for _, c := range []struct {
		how             error
		inRow, advances bool
		fails           bool
	}{
		{errFault, false, true, true}, {errFault, true, false, true}, {errFault, true, true, false},
		{context.Canceled, false, false, false}, {lostHost{errFault}, false, false, false},
	} {
		dir := t.TempDir()
		d := preparedIn(t, dir)
		d.job.Patience, d.job.RestartsInRow = DefaultPatience, c.inRow
		members, left := beginLarge(t, d, write(t, dir+"/a.pgm", pixel), func() {}), int64(100)
		for epoch := uint32(1); epoch <= DefaultPatience+1; epoch++ {
			if c.advances {
				left--
			}
			members[0].tell(t, verdict{N: 1, Epoch: epoch, Left: left})
			d.lose(members[1], c.how)
			members[1] = join(t, d, "ab")[1]
			d.services[0] = members[0] // it has not been lost
			for _, s := range members {
				next := s.place
				next.Epoch = epoch + 1
				must(t, s.handle(&report{Kind: tellEpoch, Epoch: &next}, nil))
			}
		}
		if all := d.Recorded(); (len(all) == 1 && all[0].Kind == RankLost) != c.fails {
			t.Errorf("%+v: %d records", c, len(all))
		}
	}
}
