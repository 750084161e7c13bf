package main

import (
	"bytes"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"halorun/cmd/tests/harness"
	"halorun/internal/codec/tiff"
	"halorun/internal/storage/local"
	"halorun/internal/storage/storagetest"
	"halorun/job"
	"halorun/launcher/jobs"
)

// A stack has the same bytes for any ranks and after a kill, which costs no finished page.
func TestStackInOneFile(t *testing.T) {
	t.Parallel()
	e := &earlier{T: t, dir: t.TempDir()}
	e.state = filepath.Join(e.dir, "state")
	in := harness.StackOf(`<OME><Image><Pixels SizeZ="2" PhysicalSizeX="0.5" PhysicalSizeY="0.5"/></Image></OME>`)
	if err := os.WriteFile(filepath.Join(e.dir, "in.tif"), in, 0o666); err != nil {
		t.Fatal(err)
	}
	run := func(ranks, output string, flags ...string) (int, string) {
		status, _, _, stderr := e.run(append(append([]string{"run", "-n", ranks, "--page", "all"}, flags...), "in.tif", output, "resize:width=50%")...)
		return status, stderr
	}
	if status, stderr := run("2", "one.tif", "--pictures-log", "log"); status != 0 {
		t.Fatal(stderr)
	}
	if log, _ := os.ReadFile(filepath.Join(e.dir, "log")); bytes.Count(log, []byte(`"state":"done"`)) != 2 || !bytes.Contains(log, []byte(`"page":2`)) {
		t.Errorf("the log lacks a page: %s", log)
	}
	want, _ := os.ReadFile(filepath.Join(e.dir, "one.tif"))
	if d, err := tiff.Describe(bytes.NewReader(want), int64(len(want))); err != nil || d.Pages != 2 || d.Meta.Written(1).PixelSize().X != 1 || !bytes.Contains(want, []byte(`SizeZ="2"`)) {
		t.Errorf("%+v, %v", d, err)
	}
	if status, stderr := run("1", "two.tif", "--update"); status != exitUsage {
		t.Errorf("--update: status %d; %s", status, stderr)
	}

	_, stderr := run("2", "two.tif", "--inject", "kill:at=rename")
	list, _ := jobs.List(filepath.Join(e.state, "halorun", "jobs"))
	if _, err := os.Stat(filepath.Join(e.dir, "two.tif")); err == nil || len(list) != 1 {
		t.Fatalf("after the kill: %v, %v; %s", err, list, stderr)
	}
	status, r, _, stderr := e.run("resume", list[0].ID)
	got, _ := os.ReadFile(filepath.Join(e.dir, "two.tif"))
	if status != 0 || *r.Images != (job.ImagesReport{Resumed: 2}) || !bytes.Equal(got, want) {
		t.Errorf("status %d, %+v, or other bytes; %s", status, r.Images, stderr)
	}
	if left, _ := filepath.Glob(filepath.Join(e.dir, ".*")); len(left) > 0 {
		t.Errorf("left behind: %v", left)
	}
}

// An OME-Zarr gets all planes without --page, with the same bytes for any ranks and after a kill. Its axes
// reach an OME-TIFF.
func TestStackInZarr(t *testing.T) {
	t.Parallel()
	e := &earlier{T: t, dir: t.TempDir()}
	e.state = filepath.Join(e.dir, "state")
	in := harness.StackOf(`<OME><Image><Pixels SizeT="2" TimeIncrement="30" PhysicalSizeX="0.5" PhysicalSizeY="0.5"/></Image></OME>`)
	if err := os.WriteFile(filepath.Join(e.dir, "in.tif"), in, 0o666); err != nil {
		t.Fatal(err)
	}
	tree := func(name string) map[string]string {
		return storagetest.Tree(t, local.Store{}, filepath.Join(e.dir, name))
	}
	if status, _, _, stderr := e.run("run", "-n", "1", "in.tif", "one.zarr", "invert"); status != 0 || tree("one.zarr")["0/c/1/0/0"] == "" {
		t.Fatal(stderr)
	}
	if status, _, _, stderr := e.run("run", "in.tif", "one.zarr", "invert"); status != exitUsage {
		t.Errorf("without --overwrite: status %d; %s", status, stderr)
	}
	_, _, _, stderr := e.run("run", "-n", "2", "--inject", "kill:at=rename", "in.tif", "two.zarr", "invert")
	list, _ := jobs.List(filepath.Join(e.state, "halorun", "jobs"))
	if _, err := os.Stat(filepath.Join(e.dir, "two.zarr")); err == nil || len(list) != 1 {
		t.Fatalf("after the kill: %v, %v; %s", err, list, stderr)
	}
	status, r, _, stderr := e.run("resume", list[0].ID)
	if status != 0 || *r.Images != (job.ImagesReport{Resumed: 2}) || !maps.Equal(tree("two.zarr"), tree("one.zarr")) {
		t.Errorf("status %d, %+v, or other bytes; %s", status, r.Images, stderr)
	}
	_, _, _, stderr = e.run("run", "-n", "1", "--pyramid", "two.zarr", "back.ome.tif")
	back, _ := os.ReadFile(filepath.Join(e.dir, "back.ome.tif"))
	for _, fact := range []string{`SizeT="2"`, `TimeIncrement="30"`, `PhysicalSizeX="0.5"`} {
		if !bytes.Contains(back, []byte(fact)) {
			t.Errorf("the OME-TIFF lacks %s; %s", fact, stderr)
		}
	}
	if left, _ := filepath.Glob(filepath.Join(e.dir, ".*")); len(left) > 0 {
		t.Errorf("left behind: %v", left)
	}
}

// No plane and no attribute is lost silently, and each refusal says what works instead.
func TestStackRefusals(t *testing.T) {
	t.Parallel()
	e := &earlier{T: t, dir: t.TempDir()}
	e.state = filepath.Join(e.dir, "state")
	write := func(name string, b []byte) {
		if err := os.WriteFile(filepath.Join(e.dir, name), b, 0o666); err != nil {
			t.Fatal(err)
		}
	}
	run := func(line string, want int, text string) {
		t.Helper()
		if status, _, _, stderr := e.run(strings.Fields(line)...); status != want || !strings.Contains(stderr, text) {
			t.Errorf("%s: status %d; %s", line, status, stderr)
		}
	}
	whole := harness.StackOf("a stack")
	write("in.tif", whole)
	write("cut.tif", whole[:len(whole)-126])
	write("part.tif", harness.StackOf(`<OME UUID="a"><Image><Pixels SizeZ="4"><TiffData PlaneCount="2"/><TiffData FirstZ="2"><UUID>b</UUID></TiffData></Pixels></Image></OME>`))
	run("run cut.tif a.zarr", exitInput, "cut off")
	run("run -n 1 --format zarr cut.* out", exitFailed, "cut off")
	run("run --pyramid part.tif a.ome.tif", exitInput, "other files")
	run("run --page all part.tif a.zarr", exitInput, "other files")
	run("run in.tif a.dzi", exitInput, "Deep Zoom holds one")
	run("run -n 1 in.tif a.zarr", 0, "halorun: in.tif: description dropped")
	run("run a.zarr a.ome.tif", 0, "")

	e.run("run", "-n", "1", "--inject", "kill:at=rename", "a.zarr", "b.zarr")
	list, _ := jobs.List(filepath.Join(e.state, "halorun", "jobs"))
	write("a.zarr/0/c/1/0/0", []byte("other"))
	i := slices.IndexFunc(list, func(j *jobs.Job) bool { return filepath.Base(j.Output) == "b.zarr" })
	run("resume "+list[i].ID, exitInput, "changed since job")

	write("a.zarr/0/zarr.json", []byte(`{"attributes": {"note": 1}}`))
	run("run --overwrite in.tif a.zarr", exitUsage, `attribute "note"`)
}
