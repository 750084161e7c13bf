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

	"halorun/internal/storage"
	"halorun/internal/storage/local"
	"halorun/internal/testutil/testscene"
	"halorun/launcher/job"
	"halorun/launcher/jobs"
	"halorun/ranks/find"
	"halorun/ranks/find/index"
	"halorun/ranks/find/index/indextest"
)

// indexLab is a working folder with images in photos. Their index is called x.
type indexLab struct {
	*testing.T
	dir string
	env []string
}

func newIndexLab(t *testing.T, images int) indexLab {
	l := indexLab{T: t, dir: t.TempDir()}
	for n := range images {
		l.draw(fmt.Sprintf("photos/%d.ppm", n), n)
	}
	return l
}

func (l indexLab) check(err error) {
	l.Helper()
	if err != nil {
		l.Fatal(err)
	}
}

func (l indexLab) path(name string) string { return filepath.Join(l.dir, name) }

func (l indexLab) write(name string, b []byte) {
	l.check(os.MkdirAll(filepath.Dir(l.path(name)), 0o777))
	l.check(os.WriteFile(l.path(name), b, 0o666))
}

func (l indexLab) draw(name string, n int) { l.write(name, testscene.New(n%3, n).PPM()) }

func (l indexLab) read(name string) []byte {
	b, err := os.ReadFile(l.path(name))
	l.check(err)
	return b
}

// run runs a command that must end with the given status, and returns its messages.
func (l indexLab) run(status int, line string) string {
	l.Helper()
	_, messages := l.output(status, line)
	return messages
}

// output is run, but also returns stdout.
func (l indexLab) output(status int, line string) (stdout, messages string) {
	l.Helper()
	c, out := halorun(l.T, strings.Fields(line)...), new(strings.Builder)
	c.Dir, c.Env = l.dir, append(os.Environ(), "XDG_STATE_HOME="+l.path("state"), "HALORUN_REPORT="+l.path("report"))
	c.Env, c.Stdout = append(c.Env, l.env...), out
	err := c.Run()
	if c.ProcessState.ExitCode() != status {
		l.Fatalf("%s: %v, want status %d", line, err, status)
	}
	return out.String(), fmt.Sprint(c.Stderr)
}

// expect checks the latest report and the names in the index, which it returns.
func (l indexLab) expect(counts job.ImagesReport, names string) *index.Index {
	l.Helper()
	var report struct {
		Images job.ImagesReport `json:"pictures"`
	}
	l.check(json.Unmarshal(l.read("report"), &report))
	x, err := index.Open(l.path("x"))
	l.check(err)
	l.Cleanup(func() { x.Close() })
	var got []string
	for n := range x.Len() {
		got = append(got, strings.TrimSuffix(x.Name(n), ".ppm"))
	}
	if report.Images != counts || strings.Join(got, " ") != names || len(l.hidden()) > 0 {
		l.Fatalf("%+v, pictures %v, hidden files %v", report.Images, got, l.hidden())
	}
	return x
}

func (l indexLab) hidden() []string {
	names, _ := filepath.Glob(l.path(".*"))
	return names
}

// kill kills a job just before it replaces the index, and returns its ID.
func (l indexLab) kill() string {
	l.run(-1, "index --inject kill:at=rename photos x")
	all, err := jobs.List(l.path("state/halorun/jobs"))
	if len(all) != 1 {
		l.Fatalf("%d resumable jobs: %v", len(all), err)
	}
	return all[0].ID
}

func TestIndexSameBytes(t *testing.T) {
	t.Parallel()
	l := newIndexLab(t, 3)
	l.run(0, "run photos/0.ppm photos/large.jpg resize:width=1300")
	l.write("list", []byte("photos/2.ppm\nphotos/large.jpg\nphotos/1.ppm\nphotos/0.ppm\nphotos/1.ppm\n"))
	l.run(0, "index -n 1 photos x")
	x := l.expect(job.ImagesReport{Done: 4}, "0 1 2 large.jpg")
	for _, args := range []string{"-n 3 --threads 2 photos/*", "-n 2 --inject kill:rank=0,at=write @list"} {
		l.run(0, "index "+args+" y")
		if !bytes.Equal(l.read("x"), l.read("y")) {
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
	l := newIndexLab(t, 2)
	l.run(0, "index photos x")
	old := l.read("x")
	l.draw("photos/2.ppm", 2)
	id := l.kill()
	other, err := local.OpenWork(storage.WorkFolder{Path: l.hidden()[0]})
	l.check(err)
	l.run(exitUsage, "index photos x")
	local.Discard(l.hidden()[0]) // must spare a folder that is in use
	other.Close()
	l.run(exitFailed, "index --checkpoint off --inject diskfull:at=write photos x")
	if !bytes.Equal(l.read("x"), old) {
		t.Error("the old index has changed")
	}
	l.run(0, "resume "+id)
	l.expect(job.ImagesReport{Resumed: 3}, "0 1 2")
	l.run(0, "index photos y")
	if !bytes.Equal(l.read("x"), l.read("y")) {
		t.Error("the resumed job gives other bytes")
	}
	l.run(0, "jobs --remove "+l.kill())
	if len(l.hidden()) > 0 {
		t.Errorf("left behind: %v", l.hidden())
	}
}

func TestIndexUpdate(t *testing.T) {
	t.Parallel()
	l := newIndexLab(t, 2)
	l.run(0, "index --update photos x")
	first := l.expect(job.ImagesReport{Done: 2}, "0 1")
	l.check(os.Remove(l.path("photos/0.ppm")))
	l.draw("photos/a/2.ppm", 2)
	l.run(0, "index --update photos x")
	x := l.expect(job.ImagesReport{Done: 1, Resumed: 1}, "1 a/2")
	if !bytes.Equal(x.Model.Encode(), first.Model.Encode()) || !slices.Equal(x.Codes[:find.CodeBytes], first.Codes[find.CodeBytes:]) {
		t.Error("the model or a code has changed")
	}
	l.draw("photos/1.ppm", 9)
	l.check(os.Rename(l.path("photos"), l.path("renamed")))
	l.run(0, "index --update renamed x")
	l.expect(job.ImagesReport{Done: 1, Resumed: 1}, "1 a/2")

	l.check(os.Remove(l.path("renamed/1.ppm")))
	l.check(os.Symlink("1.ppm", l.path("renamed/1.ppm"))) // unreadable even for root
	l.run(0, "index --update renamed x")
	l.expect(job.ImagesReport{Failed: 1, Resumed: 1}, "1 a/2")

	l.check(os.Remove(l.path("renamed/1.ppm")))
	for n := range 6 {
		l.draw(fmt.Sprintf("renamed/%d.ppm", n), n)
	}
	l.run(0, "index --update renamed x")
	l.run(0, "index renamed y")
	if !bytes.Equal(l.read("x"), l.read("y")) {
		t.Error("a grown index differs from a new one")
	}
}

func TestIndexMistakes(t *testing.T) {
	t.Parallel()
	l := newIndexLab(t, 1)
	l.write("photos/bad/torn.png", []byte("no picture"))
	if said := l.run(0, "index --quiet photos x"); strings.Count(said, "torn.png") != 1 {
		t.Error("the bad picture is not named")
	}
	l.expect(job.ImagesReport{Done: 1, Failed: 1}, "0")
	old := l.read("x")
	l.draw("other/0.ppm", 1)
	l.write("empty/text", []byte("text"))
	l.write("cut", old[:1000])
	for args, status := range map[string]int{
		"photos": exitUsage, "photos x y": exitUsage, "photos -": exitUsage, "photos other": exitUsage, "photos no/x": exitUsage,
		"photos/0.ppm x": exitUsage, "photos empty/text": exitUsage, "--update other x": exitUsage, "--update photos cut": exitInput,
		"--update empty x": exitInput, "--update missing x": exitInput, "photos/bad x": exitInput,
		"--allow-failures 0 photos x": exitFailed, "--dry-run other x": 0,
	} {
		l.run(status, "index "+args)
		if !bytes.Equal(l.read("x"), old) || len(l.hidden()) > 0 {
			t.Fatalf("%s has changed the index, or left %v", args, l.hidden())
		}
	}
}

func TestIndexScale(t *testing.T) {
	t.Parallel()
	l := newIndexLab(t, 1)
	a := album(l.dir)
	deep := func(n int) { // 12 bits in 16
		head, samples, _ := bytes.Cut(testscene.New(n, n).PPM(), []byte("255\n"))
		b := fmt.Appendf(nil, "%s65535\n", head)
		for _, v := range samples {
			b = append(b, v>>4, v<<4)
		}
		l.write(fmt.Sprintf("deep/%d.ppm", n), b)
	}
	deep(0)
	deep(1)
	l.run(0, "index --scale 0,4080 --bands 1,2,3 deep x")
	deep(2)
	l.run(-1, "index --update --inject kill:at=rename deep x")
	l.run(0, "index --update --resume deep x")
	l.run(0, "index --update --scale 0,4080 deep x")
	x := l.expect(job.ImagesReport{Resumed: 3}, "0 1 2")
	l.draw("2.ppm", 2)
	if !slices.Equal(x.Model.Code(indextest.Describe(t, l.path("2.ppm"))), x.Codes[2*find.CodeBytes:]) {
		t.Error("the update has not used the scale")
	}
	a.ask(t, "index --update --scale 0,1 deep x", "", exitUsage, "--scale", "0,4080")
	l.run(0, "run 2.ppm 2.png")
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
	l := newIndexLab(t, 1)
	for n := range 3 {
		l.write(fmt.Sprintf("photos/%d.png", n), []byte("no picture"))
	}
	l.run(0, "index photos x")
	l.run(0, "index --update photos x")
	l.expect(job.ImagesReport{Resumed: 1, Failed: 3}, "0")
}

func TestIndexNotices(t *testing.T) {
	t.Parallel()
	l := newIndexLab(t, 1)
	l.run(0, "run photos/0.ppm a.jpg")
	l.write("photos/turned.jpg", append([]byte(orientation6), l.read("a.jpg")[2:]...))
	l.write("photos/deep.pgm", []byte("P5 1 1 65535\nxx"))
	if said := l.run(0, "index photos x"); strings.Contains(said, "turned.jpg") || !strings.Contains(said, "deep.pgm") {
		t.Error(said)
	}
}

func TestClusterIndex(t *testing.T) {
	t.Parallel()
	l := newInstalledLab(t, 2)
	for n := range 4 {
		l.write(l.Path("h1", fmt.Sprintf("/tmp/%d.ppm", n)), testscene.New(n, n).PPM(), 0o644)
	}
	l.must("h1", "index", "--quiet", "-n", "1", "/tmp/*.ppm", "/tmp/x")
	l.must("h1", "index", "--quiet", "--host", "h2:2", "/tmp/*.ppm", "/tmp/y")
	if !bytes.Equal(l.read("h1", "/tmp/x"), l.read("h1", "/tmp/y")) {
		t.Error("another host gives other bytes")
	}
}
