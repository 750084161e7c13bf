package job

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/zeebo/xxh3"

	"halorun/internal/files"
	"halorun/internal/notice"
	"halorun/internal/pathmap"
	"halorun/internal/platform"
	"halorun/internal/raster"
	"halorun/internal/raster/links"
	"halorun/internal/recipe"
	"halorun/internal/storage"
	"halorun/internal/storage/lease"
	"halorun/job/listing"
	"halorun/job/originals"
	"halorun/launcher/jobs"
	"halorun/ranks/checkpoint"
	"halorun/ranks/folder"
	"halorun/ranks/sink"
)

// failAll makes images fail without a rank, since a folder has the name of each output.
func (g *gallery) failAll(names ...string) {
	for _, name := range names {
		g.put("out/"+name+"/x", "")
	}
}

// lend gives a job a lease, and returns a function with which another process takes it.
func (g *gallery) lend(owner *ownership) (takeOver func()) {
	ctx, address := g.t.Context(), g.address("lease")
	owner.store, owner.stop = g.Store, func(error) {}
	_, err := owner.takeLease(ctx, address, "the job", storage.LockOptions{Initial: []byte("{}")})
	g.must(err)
	return sync.OnceFunc(func() {
		next, err := lease.Take(ctx, g.store.Launcher(), address, storage.LockOptions{AtOnce: true})
		for errors.Is(err, storage.ErrLocked) { // a renewal came between its read and its write
			next, err = lease.Take(ctx, g.store.Launcher(), address, storage.LockOptions{AtOnce: true})
		}
		if err != nil || next.Release() != nil {
			g.t.Errorf("no takeover: %v", err)
		}
	})
}

func TestAllowedFailures(t *testing.T) {
	t.Parallel()
	for allowed, succeeds := range map[Allowance]bool{
		{}: false, {Number: 1}: false, {Number: 2}: true, {Percent: 99}: false, {Percent: 100}: true,
	} {
		g := newGallery(t, "a.pgm", "b.pgm")
		g.failAll("a.pgm", "b.pgm")
		g.Many.Allowed = allowed
		if _, err := g.run(); (err == nil) != succeeds || strings.Count(g.read("out/failed.tsv"), "\n") != 2 {
			t.Errorf("%+v: %v; the list: %q", allowed, err, g.read("out/failed.tsv"))
		}
	}
}

// Jobs share the list of failed images. Each removes only its own lines.
func TestListOfFailuresKeepsOtherJobs(t *testing.T) {
	t.Parallel()
	asList := func(g *gallery) { g.Many.Dir = g.Input; g.list("a.pgm") }
	secondPage := func(g *gallery) { g.Read.Page = 2 }
	for name, c := range map[string]struct {
		line   string
		change func(*gallery)
		stays  bool
	}{
		"its own image":               {line: "in/a.pgm\told\n"},
		"its own page":                {line: "in/a.pgm\tpage 2: old\n", change: secondPage},
		"any page":                    {line: "in/a.pgm\tpage 2: old\n"},
		"an earlier page":             {line: "in/a.pgm\tpage 1: old\n", change: secondPage, stays: true},
		"a later page":                {line: "in/a.pgm\tpage 3: old\n", change: secondPage, stays: true},
		"a removed image":             {line: "in/gone.pgm\told\n"},
		"a folder that is readable":   {line: "in/sub\told\n"},
		"a file that it leaves out":   {line: "in/sub/notes.txt\told\n", stays: true},
		"another folder":              {line: "other/gone.pgm\told\n", stays: true},
		"half a line":                 {line: "other/gone.pgm\tol"},
		"removed from beside a list":  {line: "in/gone.pgm\told\n", change: asList},
		"beside a list":               {line: "in/notes.txt\told\n", change: asList, stays: true},
		"removed from another folder": {line: "in/sub/gone.pgm\told\n", change: asList, stays: true},
		"missing from another list":   {line: "in/gone.pgm\t" + storage.WhyMissing("/gone.pgm") + "\n", change: asList, stays: true},
	} {
		g := newGallery(t, "a.pgm")
		g.put("in/notes.txt", "")
		g.put("in/sub/notes.txt", "")
		g.failAll("a.pgm")
		g.Checkpoint.Mode = checkpoint.Off
		old := g.dir + "/" + c.line
		g.put("out/failed.tsv", old)
		if c.change != nil {
			c.change(g)
		}
		g.expect(ImagesReport{Failed: 1})
		own, stays := strings.CutPrefix(g.read("out/failed.tsv"), old)
		if stays != c.stays || strings.Count(own, "\n") != 1 || !strings.HasPrefix(own, g.path("in/a.pgm\t")) {
			t.Errorf("%s: the list is %q", name, g.read("out/failed.tsv"))
		}
	}
}

// Only a job without any failure says why the list of failed images stays.
func TestNoticeAboutFailuresOfOtherJobs(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		old                 string
		failures            []failure
		hasFailed, expected bool
	}{
		"other lines":       {old: "other/a.pgm", expected: true},
		"only old lines":    {old: "in/gone.pgm"},
		"an image fails":    {old: "other/a.pgm", failures: []failure{{"a", "bad"}}},
		"the job has ended": {old: "other/a.pgm", hasFailed: true},
	} {
		g := newGallery(t, "a.pgm")
		g.put("out/failed.tsv", g.path(c.old)+"\told\n")
		f := g.inspect().(*folderJob)
		f.tally = &tally{failures: c.failures}
		if _, err := f.writeFailed(t.Context(), c.hasFailed); err != nil || (g.logged(failedName) == 1) != c.expected {
			t.Errorf("%s: %v, %q", name, err, g.messages)
		}
	}
}

func TestListOfFailuresCannotBeWritten(t *testing.T) {
	t.Parallel()
	g := newGallery(t, "a.pgm")
	g.failAll("a.pgm", failedName)
	g.Many.Allowed.Number = 1
	if _, err := g.run(); !isA[*sink.Error](err) {
		t.Errorf("a folder has its name: %v", err)
	}

	g.must(os.RemoveAll(g.path("out/" + failedName)))
	_, err := g.runWith("commit", func(job prepared, _ context.CancelCauseFunc) { g.lend(job.(*folderJob).owner)() })
	if !errors.Is(err, lease.ErrLost) || g.read("out/"+failedName) != "" {
		t.Errorf("another head has taken over: %v", err)
	}
}

// An output that is a folder replaces another one only if it may, and never one with an input.
func TestFoldersInTheWay(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		change   func(*gallery)
		replaces bool
	}{
		"without a reason": {func(*gallery) {}, false},
		"with overwrite":   {func(g *gallery) { g.Overwrite = true }, true},
		"in an update":     {func(g *gallery) { g.Many.Update = true }, true},
		"it has a later input": {func(g *gallery) {
			g.Overwrite = true
			g.list("in/a.pgm", g.put("out/in/a.ome.zarr/0/c/0/1", g.image(1)))
		}, false},
		"it has the partner": {func(g *gallery) {
			g.Overwrite = true
			g.pair(g.put("out/in/a.ome.zarr/0/c/0/1", g.image(1)))
		}, false},
	} {
		g := newGallery(t, "a.pgm")
		g.Format = "zarr"
		g.list("in/a.pgm")
		g.put("out/in/a.ome.zarr/zarr.json", `{"zarr_format":3,"node_type":"group"}`)
		g.put("out/in/a.ome.zarr/0/c/0/0", "old")
		c.change(g)
		planned := g.planned()
		if strings.Contains(planned, "a.pgm") != c.replaces || (g.logged("a.pgm", "a.ome.zarr") == 0) != c.replaces {
			t.Errorf("%s: the plan has %q; %q", name, planned, g.messages)
		}
	}
}

// A file under the name of an output gets a backup, unless the journal shows that it is a result.
func TestJournalTellsResultsFromOriginals(t *testing.T) {
	t.Parallel()
	g := newGallery(t, "a.pgm")
	g.Many.Update = true
	g.expect(ImagesReport{Done: 1})
	made, result := g.records()[0], g.read("out/a.pgm")
	past, future := time.Unix(1e9, 0), time.Now().Add(time.Hour)
	made.ModTime, made.Marked = past.UnixNano(), nil // as an earlier release has recorded it
	marked := &files.Stamp{Created: past.Add(time.Hour).UnixNano(), Written: past.UnixNano(), Size: int64(len(result))}

	mark := func(state, out string) func(*folder.Record) {
		return func(r *folder.Record) { r.Marked, r.State, r.Out = marked, state, out }
	}

	for name, c := range map[string]struct {
		change     func(*folder.Record)
		content    string
		date       time.Time
		keepTimes  bool
		backup     bool
		needsBirth bool
	}{
		"marked":               {change: mark(folder.Done, "a.pgm"), content: result, date: past},
		"marked, but failed":   {change: mark(folder.Failed, "a.pgm"), content: result, date: past, backup: true},
		"marked, but renamed":  {change: mark(folder.Done, "b.pgm"), content: result, date: past, backup: true},
		"marked, but older":    {change: mark(folder.Done, "a.pgm"), content: result, date: past.Add(-time.Hour), backup: true},
		"the same bytes":       {content: result, date: past.Add(-time.Hour)},
		"older than its input": {content: g.image(7), date: past.Add(-time.Hour), keepTimes: true, backup: true},
		"optimised":            {content: g.image(7), date: future},
		"older than the job":   {content: g.image(7), date: past, backup: true, needsBirth: true},
		"with the kept date":   {content: g.image(7), date: past, keepTimes: true},
		"older than its input, without a checksum": {
			change: func(r *folder.Record) { r.Written = nil }, content: g.image(7), date: past.Add(-time.Hour), backup: true,
		},
		"another width": {content: "P5 8 1 255\n12345678", date: future, backup: true},
	} {
		g.must(os.RemoveAll(g.path("out/a.pgm")), os.RemoveAll(g.path("out/a.pgm~")))
		g.must(os.Chtimes(g.put("out/a.pgm", c.content), c.date, c.date))
		r, j := made, g.updateJournal()
		if c.change != nil {
			c.change(&r)
		}
		g.record(j, r)
		g.must(j.read())
		if c.needsBirth && platform.BirthTime(j.file.Name()).UnixNano() <= 0 {
			continue // this file system does not say when the journal was created
		}

		g.KeepTimes = c.keepTimes
		f := g.inspect().(*folderJob)
		f.id = j.id
		l := newListPass(t.Context(), f.inputs, f.conversion, j.earlier)
		for entries, err := range l.lister.Add(made.In, "a.pgm") {
			g.must(err)
			f.protect(t.Context(), l, entries[0])
		}
		if backup := g.read("out/a.pgm~"); (backup == c.content) != c.backup {
			t.Errorf("%s: the backup is %q", name, backup)
		}
	}
}

// A new OUTPUT with the name of one file gets a notice, which names the option that the user may
// have meant.
func TestOutputNamedLikeAFile(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		output  string
		oneFile bool
		facts   string // "" if there is no notice
		not     string
	}{
		{output: "out"},
		{output: "out.tif/"},
		{output: "out.csv", facts: "out.csv option+table"},
		{output: "out.npy", facts: "out.npy stack=z"},
		{output: "out.npy", oneFile: true, facts: "out.npy", not: "stack="},
		{output: "out.gif", facts: "out.gif stack=t"},
		{output: "out.gif", oneFile: true, facts: "out.gif", not: "stack="},
		{output: "out.zip", facts: "out.zip", not: "option"},
	} {
		g := newGallery(t)
		g.Output, g.Many.File = g.dir+"/"+c.output, c.oneFile
		f := g.inspect().(*folderJob)
		g.must(f.createFolder(), f.createFolder())
		facts := strings.Fields(c.facts)
		for i := range facts {
			facts[i] = strings.ReplaceAll(facts[i], "+", " ")
		}
		if g.logged(facts...) != min(1, len(facts)) || (c.not != "" && g.logged(c.not) > 0) {
			t.Errorf("%+v: %q", c, g.messages)
		}
	}
}

// A job is finished only while its images, their partners and its tables are as they were.
func TestReceiptOfFolder(t *testing.T) {
	t.Parallel()
	g := newGallery(t, "a.pgm", "b.pgm")
	g.Output, g.Checkpoint.Resume = g.address("out"), true
	g.measure(g.address("tables/{stem}.csv"))
	g.list("in/a.pgm", "in/b.pgm")
	g.expect(ImagesReport{Done: 2})

	exists := errors.New("OUTPUT exists")
	g.Existing = exists
	expect := func(name string, want error) {
		t.Helper()
		report, err := g.run()
		if err != want || len(report.Ranks) > 0 || (err == nil && report.Images.Resumed != 2) {
			t.Errorf("%s: %d ranks, %v", name, len(report.Ranks), err)
		}
	}
	expect("nothing has changed", nil)
	for _, key := range []string{"tables/in/b.csv", "out/in/b.npy"} {
		old := g.read(g.address(key))
		g.put(g.address(key), strings.Repeat("x", len(old)))
		expect(key+" has changed", exists)
		g.put(g.address(key), old)
	}
	g.Many.Allowed.Number = 1
	expect("failures are allowed", exists)
	g.Many.Allowed.Number = 0
	expect("all is as it was", nil)
	g.list("in/a.pgm", "in/b.pgm", "in/c\x00")
	expect("the list has a bad end", exists)
	g.list("in/a.pgm", "in/b.pgm")
	g.forge("in/b.pgm", g.image(7))
	expect("an image has changed, but neither its size nor its date", exists)
}

// An image that is refused while it is listed is new, too.
func TestReceiptOmitsANewBadImage(t *testing.T) {
	t.Parallel()
	g := newGallery(t, "a.pgm")
	g.Output, g.Checkpoint.Resume = g.address("out"), true
	g.list("in/a.pgm")
	g.expect(ImagesReport{Done: 1})
	g.list("in/a.pgm", g.put("in/b.vrt", `<VRTDataset rasterXSize="4" rasterYSize="2"><VRTRasterBand`))
	if report, err := g.run(); !isA[*ImagesFailed](err) {
		t.Errorf("%v, %+v", err, report.Images)
	}
}

// An image that has failed may succeed when the command is started again.
func TestFailedImagesLeaveNoReceipt(t *testing.T) {
	t.Parallel()
	g := newGallery(t, "a.pgm")
	g.Output, g.Checkpoint.Resume, g.Many.Allowed.Number = g.address("out"), true, 1
	g.pair("masks/{name}")
	g.expect(ImagesReport{Failed: 1})
	g.expect(ImagesReport{Failed: 1})
}

func TestFoldersWithAReceipt(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		change func(*gallery)
		has    bool
	}{
		"a folder":    {func(*gallery) {}, true},
		"a list":      {func(g *gallery) { g.list() }, true},
		"stdin":       {func(g *gallery) { g.listOnStdin() }, false},
		"a pipe":      {func(g *gallery) { g.Many.List = g.path("pipe"); g.must(syscall.Mkfifo(g.Many.List, 0o600)) }, false},
		"an update":   {func(g *gallery) { g.Many.Update = true }, false},
		"a named job": {func(g *gallery) { g.Checkpoint.ID = "0badc0de" }, false},
	} {
		g := newGallery(t)
		g.Checkpoint.Resume = true
		c.change(g)
		if has := g.inspect().(*folderJob).newFolderReceipt(new(jobs.Job)) != nil; has != c.has {
			t.Errorf("%s: it has a receipt: %t", name, has)
		}
	}
}

// Without images beside it, the table is OUTPUT, and not a folder.
func TestReceiptOfOnlyATable(t *testing.T) {
	t.Parallel()
	g := newGallery(t)
	g.measure("t.csv")
	g.Output, g.Format, g.Checkpoint.Resume = g.put("t.csv", "picture\n"), raster.NoImage, true
	c := g.inspect().(*folderJob).newFolderReceipt(&jobs.Job{Output: g.Output})
	c.addEntry(t.Context(), &folder.Entry{In: g.path("a.pgm"), Out: "t.csv"}, "a.pgm")
	before := c.result(t.Context(), "")
	g.put("t.csv", "edited")
	if after := c.result(t.Context(), ""); before == "" || after == before {
		t.Errorf("its checksum was %q, and is %q", before, after)
	}
}

func TestReceiptCoversEachImage(t *testing.T) {
	t.Parallel()
	g, keys := newGallery(t), make(map[string]string)
	g.Checkpoint.Resume = true
	for name, change := range map[string]func(*folder.Entry){
		"nothing":             func(*folder.Entry) {},
		"its name":            func(e *folder.Entry) { e.In += "x" },
		"its page":            func(e *folder.Entry) { e.Page++ },
		"its output":          func(e *folder.Entry) { e.Out += "x" },
		"its size":            func(e *folder.Entry) { e.Size++ },
		"its date":            func(e *folder.Entry) { e.ModTime++ },
		"its tag":             func(e *folder.Entry) { e.Tag += "x" },
		"its files":           func(e *folder.Entry) { e.Links.Sum += "x" },
		"its partner's name":  func(e *folder.Entry) { e.With[0].File += "x" },
		"its partner's files": func(e *folder.Entry) { e.With[0].Files.Sum += "x" },
		"its partner's state": func(e *folder.Entry) { e.With[0].Files.Exact += "x" },
	} {
		e := &folder.Entry{In: g.path("a.pgm"), Links: new(links.Set), With: links.Partners{{Files: new(links.Set)}}}
		change(e)
		c := g.inspect().(*folderJob).newFolderReceipt(new(jobs.Job))
		c.addEntry(t.Context(), e, "a.pgm")
		if other, found := keys[sumOf(c.key)]; found {
			t.Errorf("the key is the same if %s or %s changes", name, other)
		}
		keys[sumOf(c.key)] = name
	}
}

func TestFilesThatBelongToOutputs(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		how               *storage.Folder
		out, own, another string
	}{
		{nil, "sub/a.png", "sub/a.png", "sub/b.png"},
		{raster.FolderOf("zarr"), "a.zarr", "a.zarr/0/0", "b.zarr/0/0"},
		{raster.FolderOf("dzi"), "a.dzi", "a_files/0/0_0.jpg", "b_files/0/0_0.jpg"},
		{&storage.Folder{Files: storage.Loose}, "a.png", "a_0_256.png", "b_0_256.png"},
	} {
		r := &receipt{folder: c.how, key: xxh3.New128(), outputs: new(pathmap.Map[struct{}])}
		r.addEntry(t.Context(), &folder.Entry{Out: c.out}, "a.pgm")
		if !r.isOutput(c.own) || r.isOutput(c.another) {
			t.Errorf("%s must have %s, and not %s", c.out, c.own, c.another)
		}
	}
}

// A receipt names the results only if all are on the disk. A missing folder cannot be synced.
func TestReceiptWaitsForTheDisk(t *testing.T) {
	t.Parallel()
	g := newGallery(t)
	good, bad := g.address("good"), g.path("gone")
	for _, c := range []struct {
		output, table, tables string
		fsync, want           bool
	}{
		{output: good, want: true},
		{output: bad},
		{output: bad, fsync: true, want: true},
		{output: good, table: good, want: true},
		{output: good, table: bad},
		{output: good, tables: good, want: true},
		{output: good, tables: bad},
		{output: bad, tables: good},
		{output: bad, tables: bad, fsync: true, want: true},
	} {
		g.Output, g.Table, g.Tables, g.Fsync = c.output, c.table, nil, c.fsync
		if c.tables != "" {
			g.Tables = &listing.Tables{Root: c.tables}
		}
		if got := g.inspect().(*folderJob).syncOutputs(); got != c.want {
			t.Errorf("%+v: %t", c, got)
		}
	}

	g.Output, g.Table, g.Tables, g.Fsync, g.Checkpoint.Resume = good, bad, nil, false, true
	f := g.inspect().(*folderJob)
	f.tally, f.receipt = new(tally), f.newFolderReceipt(&jobs.Job{Input: g.Input, Output: good})
	f.receipt.table = "" // so that only the sync fails
	f.saveReceipt(t.Context())
	if saved := f.receipt.earlier(t.Context()); len(saved) != 1 || saved[0].Result != "" {
		t.Errorf("after a failed sync, the receipts are %+v", saved)
	}
}

// Each polygon that lies in an image gets a file, and the others are counted.
func TestPolygonsOfFolder(t *testing.T) {
	t.Parallel()
	g := newGallery(t, "a.pgm", "unpaired.pgm")
	var polygons []string
	for _, x := range []int{0, 100, 2} {
		const square = `{"type":"Feature","geometry":{"type":"Polygon","coordinates":[[[%d,0],[%d,0],[%[2]d,2],[%[1]d,2],[%[1]d,0]]]}}`
		polygons = append(polygons, fmt.Sprintf(square, x, x+2))
	}
	g.put("cuts/a.geojson", `{"type":"FeatureCollection","features":[`+strings.Join(polygons, ",")+`]}`)
	pattern := g.path("cuts/{stem}.geojson")
	g.Ops, g.Patches.File = []string{"crop:polygons=@" + pattern}, pattern
	g.Read.With = []raster.With{{Name: raster.CutlineName, File: pattern, Shown: pattern}}
	if planned := g.planned(); planned != "a.pgm a.pgm" || g.logged("1", "3") != 1 || g.logged("unpaired.geojson") != 1 {
		t.Errorf("the plan has %q; %q", planned, g.messages)
	}
}

func TestPlanOfPages(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		change func(*gallery)
		pages  []int
	}{
		"all":             {func(*gallery) {}, []int{1, 2, 3}},
		"a range":         {func(g *gallery) { g.Read.Page, g.Read.LastPage = 2, 3 }, []int{2, 3}},
		"beyond the last": {func(g *gallery) { g.Read.Page, g.Read.LastPage = 4, 5 }, nil},
		"every other":     {func(g *gallery) { g.Read.Axes, g.Read.Times.Every = "tyx", 2 }, []int{1, 3}},
		"every other, in a store": {func(g *gallery) {
			g.Read.Axes, g.Read.Times.Every = "tyx", 2
			g.list(g.put(g.address("a.tif"), g.pages(3)))
		}, []int{1, 3}},
		"a bad file": {func(g *gallery) { g.put("in/a.tif", "II*\x00bad") }, []int{0}},
		"a raw file": {func(g *gallery) { g.Read.Geometry = &raster.Geometry{Width: 1, Height: 1, Channels: 1} }, []int{1}},
		"in a store": {func(g *gallery) { g.list(g.put(g.address("a.tif"), g.pages(2))) }, []int{1, 2}},
	} {
		g := newGallery(t)
		g.put("in/a.tif", g.pages(3))
		g.Many.Pages = true
		c.change(g)
		plan, err := g.plan()
		g.must(err)
		var pages []int
		for _, image := range plan.Many.Outputs {
			pages = append(pages, image.Page)
		}
		if !slices.Equal(pages, c.pages) || (g.logged("a.tif") == 1) != (c.pages == nil) {
			t.Errorf("%s: the pages %v; %q", name, pages, g.messages)
		}
	}
}

// The outputs of pages that a file has lost stay, and a notice names those that still exist.
func TestOutputsOfFormerPages(t *testing.T) {
	t.Parallel()
	g := newGallery(t)
	g.Many.Pages, g.Many.Update, g.Format = true, true, "pgm"
	var old []folder.Record
	for name, count := range map[string]int{"short": 4, "long": 40, "removed": 2, "failed": 2} {
		for page := 2; page <= count; page++ {
			out := fmt.Sprintf("%s-%d.pgm", name, page)
			old = append(old, folder.Record{In: g.path("in/" + name + ".tif"), Page: page, Out: out, State: folder.Done})
			g.put("out/"+out, "old")
		}
		g.put("in/"+name+".tif", g.pages(1))
	}
	old = append(old, folder.Record{In: g.path("in/short.tif"), Page: 5, Out: "short-5.pgm", State: folder.Failed})
	g.put("out/short-5.pgm", "another file")
	g.put("in/failed.tif", "II*\x00bad")
	g.must(os.Remove(g.path("in/removed.tif")), os.Remove(g.path("out/short-3.pgm")))
	g.record(g.updateJournal(), old...)

	g.expect(ImagesReport{Done: 2, Failed: 1})
	for facts, want := range map[string]int{
		"short-2.pgm short-4.pgm": 1, "short-1.pgm": 0, "short-3.pgm": 0, "short-5.pgm": 0,
		"long-2.pgm long-40.pgm 39": 1, "long-20.pgm": 0, "removed-2.pgm": 0, "failed-2.pgm": 0,
	} {
		if g.logged(strings.Fields(facts)...) != want {
			t.Errorf("%d messages must name %s: %q", want, facts, g.messages)
		}
	}
	if g.read("out/long-40.pgm") != "old" {
		t.Error("an old output is gone")
	}
}

// The failures of a job name their pages and polygons, and only the first has its traceback.
func TestTallyOfFailures(t *testing.T) {
	t.Parallel()
	g := newGallery(t)
	f := g.inspect().(*folderJob)
	counts, err := newTally(t.Context(), f.Request, f)
	g.must(err)
	counts.fail(&folder.Entry{In: "c"}, notice.IO, failureReason(&raster.InputError{Name: "twice.png", Err: syscall.EIO}))
	counts.resume(&folder.Record{In: "a", Page: 17, Polygon: raster.Polygon{Number: 23}, State: folder.Failed, Traceback: "first.py"})
	counts.resume(&folder.Record{In: "b", State: folder.Failed, Paged: true, Traceback: "second.py"})
	if *counts.sum() != (ImagesReport{Failed: 3}) || counts.final != 1 {
		t.Errorf("%+v, of which %d are final", counts.sum(), counts.final)
	}
	for facts, want := range map[string]int{"17 23": 1, "0": 0, "first.py": 1, "second.py": 0, "twice.png": 0} {
		if g.logged(strings.Fields(facts)...) != want {
			t.Errorf("%d messages must have %s: %q", want, facts, g.messages)
		}
	}

	counts.resume(&folder.Record{In: "d", State: folder.Done, Blocks: recipe.Blocks{Skipped: 5}})
	report := &Report{Mask: new(MaskReport)}
	counts.summarize(report)
	if report.Mask.Blocks.Skipped != 5 {
		t.Errorf("the mask: %+v", report.Mask)
	}
}

// The name of an output does not depend on the order of URLs that differ only in their query.
func TestListIsAdmittedBeforeItIsNamed(t *testing.T) {
	t.Parallel()
	g := newGallery(t)
	first, second := g.address("a.pgm")+"?1", g.address("a.pgm")+"?2"
	g.list(first, second)
	admitted := make(map[string]bool)
	g.Admit = func(name string) (string, error) {
		admitted[name] = true
		return name, nil
	}
	g.must(g.inspect().(*folderJob).inputs.findFiles(t.Context(), func(path, _ string) error {
		if !admitted[second] {
			t.Errorf("%s is named too early", path)
		}
		return nil
	}, nil))
}

// A job that writes pyramids does not take the tiles of an earlier one for images.
func TestTilesAreNotImagesForPyramids(t *testing.T) {
	t.Parallel()
	g := newGallery(t, "a.pgm", "old_files/0/0_0.pgm")
	g.put("in/old.dzi", "")
	g.Exclude, _ = listing.ParseExclusions([]string{"*.dzi"})
	for _, g.Format = range []string{"tiff", "zarr"} {
		g.Pyramid = g.Format == "tiff"
		if planned := g.planned(); planned != "a.pgm" {
			t.Errorf("%s: the plan has %s", g.Format, planned)
		}
	}
}

// A job removes the temporary files of its earlier starts, but neither the one that it resumes nor
// one of this start.
func TestTemporaryFilesOfEarlierStarts(t *testing.T) {
	t.Parallel()
	g := newGallery(t)
	g.Output, g.Requeued = g.path("out.png"), Requeued{Job: "77", Restarts: 2}
	r := newRun(g.withDefaults(), nil)
	var drafts []string
	for start := range 3 {
		draft, err := g.Store.DraftName(g.Output, r.startID(start))
		g.must(err)
		drafts = append(drafts, draft)
	}
	g.put(drafts[0], "first")
	g.put(drafts[1], "second")
	if own := r.requeuedDraftPath(drafts[1], g.Output); own != drafts[2] || g.read(drafts[0]) != "" || g.read(drafts[1]) == "" {
		t.Errorf("it takes %s, and leaves %q and %q", filepath.Base(own), g.read(drafts[0]), g.read(drafts[1]))
	}
	g.put(drafts[2], "of an earlier command")
	if own := r.requeuedDraftPath("", g.Output); own != "" {
		t.Errorf("it takes %s, which exists", filepath.Base(own))
	}

	for name, change := range map[string]func(*Request){
		"job": func(o *Request) { o.Requeued.Job = "78" }, "INPUT": func(o *Request) { o.Input += "x" },
		"operations": func(o *Request) { o.Ops = []string{"gray"} }, "settings": func(o *Request) { o.Read.Page = 2 },
	} {
		other := g.withDefaults()
		change(other)
		if other.startID(0) == r.startID(0) {
			t.Errorf("a command with another %s would remove the files of this one", name)
		}
	}
}

// A resumed job computes only the image that has failed. Outputs get the dates of their inputs.
func TestResumeAfterAFailedImage(t *testing.T) {
	t.Parallel()
	g := newGallery(t, "a.pgm", "b.pgm")
	date := time.Unix(1e9, 0)
	g.must(os.Chtimes(g.path("in/a.pgm"), date, date))
	g.put("in/a.pgm.aux.xml", "<PAMDataset/>")
	g.failAll("b.pgm")
	g.KeepTimes = true
	if report := g.expect(ImagesReport{Done: 1, Failed: 1}); !report.Resumable || g.logged("a.pgm", "aux.xml") != 1 {
		t.Errorf("resumable: %t; %q", report.Resumable, g.messages)
	}
	all, err := Place(g.Checkpoint.Root, g.Store).List(t.Context())
	if err != nil || len(all) != 1 || all[0].Done != 1 || all[0].Rows != 2 {
		t.Fatalf("%v: %+v", err, all)
	}

	g.Checkpoint.Resume, g.Checkpoint.ID = true, all[0].ID
	g.must(os.RemoveAll(g.path("out/b.pgm")))
	g.expect(ImagesReport{Done: 1, Resumed: 1})
	if st, err := os.Stat(g.path("out/a.pgm")); err != nil || !st.ModTime().Equal(date) || g.read("out/"+failedName) != "" {
		t.Errorf("%v; the list of failures: %q", err, g.read("out/"+failedName))
	}
}

// An update does not repeat the notices of images that an earlier one has computed.
func TestNoticesOfFinishedImages(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		state         string
		update, shown bool
	}{{folder.Done, true, true}, {"resumed", false, true}, {"resumed", true, false}} {
		g := newGallery(t)
		g.Many.Update = c.update
		f := g.inspect().(*folderJob)
		counts, err := newTally(t.Context(), f.Request, f)
		g.must(err)
		counts.forward(&folder.Record{In: g.path("a.pgm"), Out: "a.pgm", State: c.state, Notices: notice.Plain("remarkable")})
		counts.summarize(f.report)
		if (g.logged("remarkable") == 1) != c.shown {
			t.Errorf("%+v: %q", c, g.messages)
		}
	}
}

// The file that a failed image has not replaced is still an original.
func TestFailedImageMarksNoResult(t *testing.T) {
	t.Parallel()
	g := newGallery(t)
	original := g.put("out/a.pgm", g.image(0))
	g.inspect().(*folderJob).collect(&folder.Record{In: g.path("in/a.pgm"), Out: "a.pgm", State: folder.Failed})
	new(originals.Keeper).Protect(original, "", originals.Result{})
	if g.read("out/a.pgm~") != g.image(0) {
		t.Error("the next job makes no backup")
	}
}
