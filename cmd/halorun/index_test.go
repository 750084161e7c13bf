package main

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"halorun/cmd/tests/harness"
	"halorun/internal/storage"
	"halorun/internal/storage/local"
	"halorun/internal/testutil/testsample"
	"halorun/internal/testutil/testscene"
	"halorun/job"
	"halorun/launcher/jobs"
	"halorun/ranks/find"
	"halorun/ranks/find/index"
	"halorun/ranks/find/index/indextest"
)

// expectIndex checks the latest report and the names in the index, which it returns.
func expectIndex(l harness.Folder, counts job.ImagesReport, names string) *index.Index {
	l.Helper()
	var report struct {
		Images job.ImagesReport `json:"pictures"`
	}
	l.Check(json.Unmarshal(l.Read("report"), &report))
	x, err := index.Open(l.Path("x"))
	l.Check(err)
	l.Cleanup(func() { x.Close() })
	var got []string
	for n := range x.Len() {
		got = append(got, strings.TrimSuffix(x.Name(n), ".ppm"))
	}
	if report.Images != counts || strings.Join(got, " ") != names || len(hiddenFiles(l)) > 0 {
		l.Fatalf("%+v, pictures %v, hidden files %v", report.Images, got, hiddenFiles(l))
	}
	return x
}

func hiddenFiles(l harness.Folder) []string {
	names, _ := filepath.Glob(l.Path(".*"))
	return names
}

// killIndexing kills a job just before it replaces the index, and returns its ID.
func killIndexing(l harness.Folder) string {
	l.Run(-1, "index --inject kill:at=rename photos x")
	all, err := jobs.List(l.Path("state/halorun/jobs"))
	if len(all) != 1 {
		l.Fatalf("%d resumable jobs: %v", len(all), err)
	}
	return all[0].ID
}

func TestIndexSameBytes(t *testing.T) {
	t.Parallel()
	l := harness.NewFolder(t, 3)
	l.Run(0, "run photos/0.ppm photos/large.jpg resize:width=1300")
	l.Write("list", []byte("photos/2.ppm\nphotos/large.jpg\nphotos/1.ppm\nphotos/0.ppm\nphotos/1.ppm\n"))
	l.Run(0, "index -n 1 photos x")
	x := expectIndex(l, job.ImagesReport{Done: 4}, "0 1 2 large.jpg")
	for _, args := range []string{"-n 3 --threads 2 photos/*", "-n 2 --inject kill:rank=0,at=write @list"} {
		l.Run(0, "index "+args+" y")
		if !bytes.Equal(l.Read("x"), l.Read("y")) {
			t.Errorf("%s: other bytes", args)
		}
	}
	query := indextest.Describe(t, x.Path(3))
	detail, err := x.Detail(3)
	if err != nil || !bytes.Equal(detail.EncodeDetail(), query.EncodeDetail()) || !slices.Equal(x.Model.Code(query), x.Codes[3*find.CodeBytes:]) {
		t.Errorf("a query differs from the indexed picture: %v", err)
	}
}

func TestIndexKilled(t *testing.T) {
	t.Parallel()
	l := harness.NewFolder(t, 2)
	l.Run(0, "index photos x")
	old := l.Read("x")
	l.Draw("photos/2.ppm", 2)
	id := killIndexing(l)
	other, err := local.OpenWork(storage.WorkFolder{Path: hiddenFiles(l)[0]})
	l.Check(err)
	l.Run(exitUsage, "index photos x")
	local.Discard(hiddenFiles(l)[0]) // must spare a folder that is in use
	other.Close()
	l.Run(exitFailed, "index --checkpoint off --inject diskfull:at=write photos x")
	if !bytes.Equal(l.Read("x"), old) {
		t.Error("the old index has changed")
	}
	l.Run(0, "resume "+id)
	expectIndex(l, job.ImagesReport{Resumed: 3}, "0 1 2")
	l.Run(0, "index photos y")
	if !bytes.Equal(l.Read("x"), l.Read("y")) {
		t.Error("the resumed job gives other bytes")
	}
	l.Run(0, "jobs --remove "+killIndexing(l))
	if len(hiddenFiles(l)) > 0 {
		t.Errorf("left behind: %v", hiddenFiles(l))
	}
}

func TestIndexUpdate(t *testing.T) {
	testsample.Slow(t)
	t.Parallel()
	l := harness.NewFolder(t, 2)
	l.Run(0, "index --update photos x")
	first := expectIndex(l, job.ImagesReport{Done: 2}, "0 1")
	l.Check(os.Remove(l.Path("photos/0.ppm")))
	l.Draw("photos/a/2.ppm", 2)
	l.Run(0, "index --update photos x")
	x := expectIndex(l, job.ImagesReport{Done: 1, Resumed: 1}, "1 a/2")
	if !bytes.Equal(x.Model.Encode(), first.Model.Encode()) || !slices.Equal(x.Codes[:find.CodeBytes], first.Codes[find.CodeBytes:]) {
		t.Error("the model or a code has changed")
	}
	l.Draw("photos/1.ppm", 9)
	l.Check(os.Rename(l.Path("photos"), l.Path("renamed")))
	l.Run(0, "index --update renamed x")
	expectIndex(l, job.ImagesReport{Done: 1, Resumed: 1}, "1 a/2")

	l.Check(os.Remove(l.Path("renamed/1.ppm")))
	l.Check(os.Symlink("1.ppm", l.Path("renamed/1.ppm"))) // unreadable even for root
	l.Run(0, "index --update renamed x")
	expectIndex(l, job.ImagesReport{Failed: 1, Resumed: 1}, "1 a/2")

	l.Check(os.Remove(l.Path("renamed/1.ppm")))
	for n := range 6 {
		l.Draw(fmt.Sprintf("renamed/%d.ppm", n), n)
	}
	l.Run(0, "index --update renamed x")
	l.Run(0, "index renamed y")
	if !bytes.Equal(l.Read("x"), l.Read("y")) {
		t.Error("a grown index differs from a new one")
	}
}

func TestIndexMistakes(t *testing.T) {
	t.Parallel()
	l := harness.NewFolder(t, 1)
	l.Write("photos/bad/torn.png", []byte("no picture"))
	if said := l.Run(0, "index --quiet photos x"); strings.Count(said, "torn.png") != 1 {
		t.Error("the bad picture is not named")
	}
	expectIndex(l, job.ImagesReport{Done: 1, Failed: 1}, "0")
	old := l.Read("x")
	l.Draw("other/0.ppm", 1)
	l.Write("empty/text", []byte("text"))
	l.Write("cut", old[:1000])
	for args, status := range map[string]int{
		"photos": exitUsage, "photos x y": exitUsage, "photos -": exitUsage, "photos other": exitUsage, "photos no/x": exitUsage,
		"photos/0.ppm x": exitUsage, "photos empty/text": exitUsage, "--update other x": exitUsage, "--update photos cut": exitInput,
		"--update empty x": exitInput, "--update missing x": exitInput, "photos/bad x": exitInput,
		"--allow-failures 0 photos x": exitFailed, "--dry-run other x": 0,
	} {
		l.Run(status, "index "+args)
		if !bytes.Equal(l.Read("x"), old) || len(hiddenFiles(l)) > 0 {
			t.Fatalf("%s has changed the index, or left %v", args, hiddenFiles(l))
		}
	}
}

func TestIndexScale(t *testing.T) {
	testsample.Slow(t)
	t.Parallel()
	l := harness.NewFolder(t, 1)
	a := album(l.Dir)
	deep := func(n int) { // 12 bits in 16
		head, samples, _ := bytes.Cut(testscene.New(n, n).PPM(), []byte("255\n"))
		b := fmt.Appendf(nil, "%s65535\n", head)
		for _, v := range samples {
			b = append(b, v>>4, v<<4)
		}
		l.Write(fmt.Sprintf("deep/%d.ppm", n), b)
	}
	deep(0)
	deep(1)
	l.Run(0, "index --scale 0,4080 --bands 1,2,3 deep x")
	deep(2)
	l.Run(-1, "index --update --inject kill:at=rename deep x")
	l.Run(0, "index --update --resume deep x")
	l.Run(0, "index --update --scale 0,4080 deep x")
	x := expectIndex(l, job.ImagesReport{Resumed: 3}, "0 1 2")
	l.Draw("2.ppm", 2)
	if !slices.Equal(x.Model.Code(indextest.Describe(t, l.Path("2.ppm"))), x.Codes[2*find.CodeBytes:]) {
		t.Error("the update has not used the scale")
	}
	a.ask(t, "index --update --scale 0,1 deep x", "", exitUsage, "--scale", "0,4080")
	l.Run(0, "run 2.ppm 2.png")
	want := a.ask(t, "find --min-score 0 x 2.png", "", 0)
	for query, same := range map[string]bool{"2.ppm": true, "--page 1 deep/2.ppm": true, "--scale 0,99 deep/2.ppm": false} {
		if got := a.ask(t, "find --min-score 0 x "+query, "", 0); (got == want) != same {
			t.Errorf("%s: %q, and the PNG: %q", query, got, want)
		}
	}
	page := a.ask(t, "find --html x 2.png", "", 0)
	if query := regexp.MustCompile(`base64,[^"]+`).FindString(page); strings.Count(page, query) != 2 {
		t.Error("the thumbnail of the copy differs from that of the query")
	}
	a.ask(t, "find --page 2 x 2.png", "", exitInput, "--page")
	a.ask(t, "find --page all x 2.png", "", exitUsage, "--page")
}

func TestIndexDoesNotGrowByBadFiles(t *testing.T) {
	t.Parallel()
	l := harness.NewFolder(t, 1)
	for n := range 3 {
		l.Write(fmt.Sprintf("photos/%d.png", n), []byte("no picture"))
	}
	l.Run(0, "index photos x")
	l.Run(0, "index --update photos x")
	expectIndex(l, job.ImagesReport{Resumed: 1, Failed: 3}, "0")
}

func TestIndexNotices(t *testing.T) {
	t.Parallel()
	l := harness.NewFolder(t, 1)
	l.Run(0, "run photos/0.ppm a.jpg")
	l.Write("photos/turned.jpg", append([]byte(orientation6), l.Read("a.jpg")[2:]...))
	l.Write("photos/deep.pgm", []byte("P5 1 1 65535\nxx"))
	if said := l.Run(0, "index photos x"); strings.Contains(said, "turned.jpg") || !strings.Contains(said, "deep.pgm") {
		t.Error(said)
	}
}
