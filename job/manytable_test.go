package job_test

import (
	"bytes"
	"encoding/csv"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"testing"

	"halorun/internal/storage/remote/remotetest"
	"halorun/job"
	"halorun/job/member"
	"halorun/launcher"
	"halorun/launcher/roster"
)

// speckle puts an image with many objects into an album.
func (a *album) speckle(name string, side, bands int, seed uint64) {
	random := rand.New(rand.NewPCG(seed, 1))
	content := fmt.Appendf(nil, "P%d %d %d 255\n", 5+bands/3, side, side)
	for range side * side * bands {
		content = append(content, byte(random.Uint32()))
	}
	a.put("in/"+name, content)
	a.Set(a.Address("in/"+name), content)
}

func (a *album) put(name string, content []byte) {
	path := filepath.Join(a.dir, name)
	if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o777), os.WriteFile(path, content, 0o666)); err != nil {
		a.t.Fatal(err)
	}
}

// count runs a job with a table, and returns the table. Names are relative to the album unless they are addresses.
func (a *album) count(in, out, table string, change func(*job.Request)) ([]byte, *job.Report, error) {
	if _, _, remote := bytes.Cut([]byte(out), []byte("://")); !remote {
		in, out, table = filepath.Join(a.dir, in), filepath.Join(a.dir, out), filepath.Join(a.dir, table)
	}
	report, err := a.run(in, out, func(o *job.Request) {
		o.Ops, o.Table, o.Format = []string{"gray", "threshold:value=170", "components:connectivity=4"}, table, "npy"
		o.Checkpoint.Mode = "auto"
		if change != nil {
			change(o)
		}
	})
	content, _, found := a.Object(table)
	if !found {
		content, _ = os.ReadFile(table)
	}
	return content, report, err
}

// cellsOf returns the cells of each row that are not empty, by column.
func cellsOf(t *testing.T, table []byte) (rows []map[string]string) {
	lines, err := csv.NewReader(bytes.NewReader(table)).ReadAll()
	if err != nil || len(lines) < 2 {
		t.Fatalf("%v: %d lines", err, len(lines))
	}
	for _, line := range lines[1:] {
		row := make(map[string]string)
		for i, cell := range line {
			row[lines[0][i]] = cell
		}
		maps.DeleteFunc(row, func(_, cell string) bool { return cell == "" })
		rows = append(rows, row)
	}
	return rows
}

// The table has the rows of each image's own job, also for a large image, after a lost rank and in a store.
func TestTableOfFolder(t *testing.T) {
	a := newAlbum(t, remotetest.S3)
	cells := map[string]string{"=1+1.pgm": "'=1+1.pgm", "a/b,\"c\"\n.ppm": "a/b,\"c\"\n.ppm", "large.pgm": "large.pgm"}
	var want []map[string]string
	for i, name := range slices.Sorted(maps.Keys(cells)) {
		a.speckle(name, []int{20, 30, 200}[i], 1+i%2*2, uint64(i))
		own, _, err := a.count("in/"+name, "own.npy", "own.csv", func(o *job.Request) { o.Many, o.InProcess = nil, true })
		if err != nil {
			t.Fatal(err)
		}
		for _, row := range cellsOf(t, own) {
			row["picture"] = cells[name]
			want = append(want, row)
		}
	}
	local, _, err := a.count("in", "out", "out/sub/t.csv", nil)
	if err != nil || !reflect.DeepEqual(cellsOf(t, local), want) {
		t.Fatalf("%v: %.300s", err, local)
	}
	stored, _, err := a.count(a.Address("in"), a.Address("out"), a.Address("t.csv"), func(o *job.Request) {
		o.Launch = launcher.Setup{Size: 2, Policy: roster.Policy{MaxRestarts: 3}}
		o.Inject = []member.Injection{{What: "kill", At: "write", Rank: 0, Epoch: 1, Stage: member.AnyStage}}
	})
	if err != nil || !bytes.Equal(stored, local) {
		t.Errorf("%v: %d bytes instead of %d, or other ones", err, len(stored), len(local))
	}
}

// After any change, an update gives the table of a new job, and computes only the images whose rows it lacks.
func TestTableAfterUpdates(t *testing.T) {
	a := newAlbum(t, remotetest.S3)
	a.speckle("a.pgm", 90, 1, 1)
	a.speckle("b.pgm", 20, 1, 2)
	a.speckle("c.ppm", 20, 3, 3)
	journal := func() (string, []byte) {
		names, _ := filepath.Glob(filepath.Join(a.dir, "out/.halorun-update-*"))
		content, _ := os.ReadFile(names[0])
		return "out/" + filepath.Base(names[0]), content
	}
	if _, _, err := a.count("in", "out", "", func(o *job.Request) { o.Many.Update, o.Table = true, "" }); err != nil {
		t.Fatal(err)
	}
	for _, step := range []struct {
		name   string
		change func()
		want   job.ImagesReport
	}{
		{"the table is new", func() {}, job.ImagesReport{Done: 3}},
		{"rows are damaged", func() {
			name, content := journal()
			a.put(name, bytes.Replace(content, []byte("\n500,"), []byte("\n501,"), 1))
		}, job.ImagesReport{Done: 1, Resumed: 2}},
		{"one has changed, one is bad", func() {
			a.speckle("a.pgm", 10, 1, 4)
			a.put("in/c.ppm", []byte("P6 9"))
		}, job.ImagesReport{Done: 1, Resumed: 1, Failed: 1}},
		{"one is gone, the table is edited", func() {
			_ = os.Remove(filepath.Join(a.dir, "in/c.ppm")) // the counts show a failure
			a.put("in/t.csv", []byte("picture\n"))
		}, job.ImagesReport{Resumed: 2}},
	} {
		step.change()
		got, report, err := a.count("in", "out", "in/t.csv", func(o *job.Request) { o.Many.Update = true })
		want, _, _ := a.count("in", "new", "new.csv", nil)
		if *report.Images != step.want || (err != nil) != (step.want.Failed > 0) || len(want) == 0 || !bytes.Equal(got, want) {
			t.Fatalf("%s: %v, %+v: %d bytes instead of %d, or other ones", step.name, err, report.Images, len(got), len(want))
		}
	}
	if _, content := journal(); len(content) > 10_000 {
		t.Errorf("the record keeps old rows: %d bytes", len(content))
	}
}

// Each format has the same bytes after an update from CSV, for a large image, and in a store. Only outlines need
// the images again.
func TestFormatsOfTable(t *testing.T) {
	a := newAlbum(t, remotetest.S3)
	a.speckle("a.pgm", 20, 1, 1)
	a.speckle("b.ppm", 120, 3, 2)
	update := func(o *job.Request) { o.Many.Update = true }
	for _, step := range []struct {
		table, begins string
		computed      int
	}{{"t.csv", "picture,label,", 2}, {"t.Parquet", "PAR1", 0}, {"t.geojson", `{"type":"FeatureCollection"`, 2}, {"t.txt", "picture,label,", 0}} {
		got, report, err := a.count("in", "out", step.table, update)
		if err != nil || !bytes.HasPrefix(got, []byte(step.begins)) || report.Images.Done != step.computed {
			t.Fatalf("%s: %v, %+v: %.80q", step.table, err, report.Images, got)
		}
		want, _, err := a.count(a.Address("in/"), a.Address("out/"), a.Address(step.table), func(o *job.Request) { o.Split = 10000 })
		if err != nil || !bytes.Equal(got, want) {
			t.Errorf("%s in a store: %v; %d bytes instead of %d", step.table, err, len(want), len(got))
		}
	}
}

func TestTableForEachImageInStore(t *testing.T) {
	a := newAlbum(t, remotetest.S3)
	a.speckle("a.pgm", 20, 1, 1)
	a.speckle("sub/b.pgm", 200, 1, 2)
	want, _, _ := a.count("in/sub/b.pgm", "own.npy", "own.csv", func(o *job.Request) { o.Many, o.InProcess = nil, true })
	_, _, err := a.count(a.Address("in"), a.Address("out"), a.Address("{stem}.csv"), func(o *job.Request) {
		if err := job.ParseTable(o, &o.Table); err != nil {
			t.Fatal(err)
		}
	})
	if got, _, found := a.Object(a.Address("sub/b.csv")); err != nil || !found || !bytes.Equal(got, want) {
		t.Errorf("%v: %d bytes instead of %d, or other ones", err, len(got), len(want))
	}
}
