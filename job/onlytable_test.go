package job_test

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"halorun/internal/raster"
	"halorun/internal/storage/remote/remotetest"
	"halorun/job"
	"halorun/job/member"
	"halorun/launcher"
	"halorun/launcher/roster"
)

// A table is the same with and without an image beside it, and nothing else is left.
func TestOnlyTable(t *testing.T) {
	a := newAlbum(t, remotetest.S3)
	a.speckle("a.pgm", 30, 1, 1)
	a.speckle("large.pgm", 110, 1, 2)
	a.put("in/z.zarr/0.0.0", noise(3, 3))
	a.put("in/z.zarr/.zattrs", []byte(`{"_ARRAY_DIMENSIONS":["z","y","x"]}`))
	a.put("in/z.zarr/.zarray", fmt.Appendf(nil, `{"zarr_format":2,"shape":[3,%d,%[1]d],"chunks":[3,%[1]d,%[1]d],"dtype":"|u1","order":"C","compressor":null,"fill_value":0}`, stackSide))
	inProcess := func(o *job.Request) { o.Many, o.InProcess = nil, true }
	losing := func(o *job.Request) {
		o.Many, o.Launch = nil, launcher.Setup{Size: 2, Policy: roster.Policy{MaxRestarts: 1}}
		o.Inject = []member.Injection{{What: "kill", At: "table", Epoch: 1, Stage: member.AnyStage}}
	}
	update := func(o *job.Request) { o.Many.Update = true }
	for i, way := range []struct {
		in, table string
		change    func(*job.Request)
		resumed   int
	}{
		{"in/a.pgm", "own/t.csv", inProcess, 0},
		{"in/large.pgm", a.Address("t.csv"), losing, 0},
		{"in/z.zarr", "own/t.csv", losing, 0},
		{"in", "in/t.csv", update, 0},
		{"in", "in/t.csv", update, 3},
		{"in", a.Address("all.csv"), update, 0},
	} {
		want, _, err := a.count(way.in, fmt.Sprint("out", i), "want.csv", func(o *job.Request) {
			if way.in != "in" {
				inProcess(o)
			}
		})
		if err != nil {
			t.Fatal(err)
		}
		a.put("own/t.csv", nil)
		got, report, err := a.count(way.in, way.table, way.table, func(o *job.Request) {
			o.Input, o.Format, o.Table = filepath.Join(a.dir, way.in), raster.NoImage, ""
			way.change(o)
		})
		if err != nil || !bytes.Equal(got, want) || *report.Objects != int64(bytes.Count(want, []byte("\n"))-1) {
			t.Fatalf("%s to %s: %v: %.200s", way.in, way.table, err, got)
		}
		if way.in == "in" && report.Images.Resumed != way.resumed {
			t.Errorf("%s: %+v", way.table, report.Images)
		}
	}
	left, _ := os.ReadDir(filepath.Join(a.dir, "own"))
	names := slices.DeleteFunc(a.Names(), func(name string) bool { return !bytes.Contains([]byte(name), []byte(".csv")) })
	if len(left) != 1 || len(names) != 2 || a.Uploads() > 0 {
		t.Errorf("files %v, objects %v, %d uploads", left, names, a.Uploads())
	}
}
