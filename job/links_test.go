package job

import (
	"os"
	"strings"
	"testing"

	"halorun/internal/raster/links"
	"halorun/internal/storage"
	"halorun/internal/storage/local"
	"halorun/internal/testutil/testfacts"
	"halorun/launcher/jobs"
)

// A full checksum covers the sources of a VRT, and another working directory is not taken for a change.
func TestSourcesInTheWorkingDirectory(t *testing.T) {
	dir, o := t.TempDir(), &Request{Checkpoint: Checkpoint{Full: true}}
	write := func(name, text string) {
		if err := os.WriteFile(dir+"/"+name, []byte(text), 0o666); err != nil {
			t.Fatal(err)
		}
	}
	describe := func(from string) (*jobRecord, string) {
		t.Chdir(from)
		k := &jobRecord{Request: o, job: new(jobs.Job)}
		set, err := links.Survey(t.Context(), local.Store{}, dir+"/a.vrt")
		if err != nil || k.recordLinks(t.Context(), set) != nil {
			t.Fatal(err)
		}
		sum, _ := o.hasher().Sum(storage.File{Context: t.Context()}, 0, set)
		return k, sum
	}
	write("a.vrt", `<VRTDataset rasterXSize="1" rasterYSize="1"><VRTRasterBand dataType="Byte" band="1"><SimpleSource>
		<SourceFilename relativeToVRT="0">a.pgm</SourceFilename></SimpleSource></VRTRasterBand></VRTDataset>`)
	write("a.pgm", "P5 1 1 255 a")
	_, before := describe(dir)
	write("a.pgm", "P5 1 1 255 b")
	old, after := describe(dir)
	if before == after {
		t.Errorf("the checksum stays %q", after)
	}
	k, _ := describe(t.TempDir())
	if err := k.linksChanged(t.Context(), old.job.ID, old.job.Links, k.input); !strings.HasSuffix(err.Error(), " in "+dir) {
		t.Error(err)
	}
	write("a.pgm", "P5 1 1 255 longer")
	if err := k.linksChanged(t.Context(), old.job.ID, old.job.Links, k.input); !testfacts.States(err, "--remove") {
		t.Errorf("files that have changed in the original directory, too: %v", err)
	}
}
