package worker_test

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"halorun/internal/testfacts"
	"halorun/internal/testsample"
	"halorun/internal/worker"
)

// The reader gdal names the sources of nested VRTs, so they are part of a job's identity. It also names a wrong variable.
func TestGDALNamesItsFiles(t *testing.T) {
	testsample.Need(t, "python:osgeo")
	t.Cleanup(worker.StopReaders)
	dir := t.TempDir()
	write := func(name, text string) string {
		path := filepath.Join(dir, name)
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		return path
	}
	// GDAL lists the source of a warped VRT, but not the files behind that source.
	const warped = `<VRTDataset rasterXSize="1" rasterYSize="1" subClass="VRTWarpedDataset">
		<VRTRasterBand dataType="Byte" band="1" subClass="VRTWarpedRasterBand"/><GDALWarpOptions>
		<SourceDataset relativeToVRT="1">%s</SourceDataset><Transformer><GenImgProjTransformer/></Transformer>
		<BandList><BandMapping src="1" dst="1"/></BandList></GDALWarpOptions></VRTDataset>`
	source := write("a.pgm", "P5\n1 1\n255\na")
	inner, outer := write("inner.vrt", fmt.Sprintf(warped, "a.pgm")), write("outer.vrt", fmt.Sprintf(warped, "inner.vrt"))
	r, err := worker.NewReader("gdal")
	if err != nil {
		t.Fatal(err)
	}
	r.Python = "/usr/bin/python3"
	behind, err := r.Behind(t.Context(), outer)
	if err != nil || !slices.Equal(behind, []string{inner, source}) {
		t.Fatalf("behind %s are %q: %v", outer, behind, err)
	}
	before, err := r.Open(t.Context(), outer)
	if err != nil {
		t.Fatal(err)
	}
	write("a.pgm", "P5\n1 1\n255\nb\n")
	after, err := r.Open(t.Context(), outer)
	if err != nil || after.Files == before.Files {
		t.Errorf("the checksum stays %q: %v", before.Files, err)
	}
	r.Form = `NETCDF:"{file}":t2m`
	if _, err := r.Open(t.Context(), source); !testfacts.States(err, "variable", "t2m") {
		t.Error(err)
	}
}
