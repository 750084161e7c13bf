package worker_test

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"testing"

	"halorun/internal/testutil/testfacts"
	"halorun/internal/testutil/testsample"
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

// withModules returns the reader gdal in an interpreter that has other modules osgeo and rasterio.
func withModules(t *testing.T, osgeo, rasterio string) *worker.Reader {
	testsample.Need(t, "python:numpy")
	t.Cleanup(worker.StopReaders)
	dir := t.TempDir()
	python := "#!/bin/sh\nPYTHONPATH='" + dir + "' exec /usr/bin/python3 \"$@\"\n"
	for name, text := range map[string]string{"osgeo.py": osgeo, "rasterio.py": rasterio, "python": python} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o700); err != nil {
			t.Fatal(err)
		}
	}
	r, err := worker.NewReader("gdal")
	if err != nil {
		t.Fatal(err)
	}
	r.Python = filepath.Join(dir, "python")
	return r
}

func TestGDALNamesWhyItFails(t *testing.T) {
	const absent = "raise ModuleNotFoundError('none', name=__name__)"
	for _, c := range [][3]string{
		{"raise ImportError('\\nundefined symbol: abc')", absent, "abc"},
		{"import _no_gdal_array", absent, "_no_gdal_array"},
		{absent, "raise ValueError('numpy.dtype size changed')", "dtype"},
		{"class gdal: __version__ = '3.2.2'\ngdal_array = None", absent, "3.3"},
		{absent, "__version__ = '1.1.8'", "1.2"},
		{absent, absent, "install"},
	} {
		_, err := withModules(t, c[0], c[1]).Open(t.Context(), "/in")
		if !testfacts.States(err, c[2]) || testfacts.States(err, "install") != (c[2] == "install") {
			t.Errorf("%q: %v", c, err)
		}
	}
}

func TestGDALKeepsMissingColour(t *testing.T) {
	testsample.Need(t, "python:osgeo")
	t.Cleanup(worker.StopReaders)
	r, err := worker.NewReader("gdal")
	if err != nil {
		t.Fatal(err)
	}
	r.Python = "/usr/bin/python3"
	for item, masked := range map[string]bool{"NODATA_VALUES": true, "OTHER": false} {
		path := filepath.Join(t.TempDir(), "a.vrt")
		text := `<VRTDataset rasterXSize="1" rasterYSize="1"><Metadata><MDI key="` + item + `">0 0</MDI></Metadata>
			<VRTRasterBand dataType="Byte" band="1"/><VRTRasterBand dataType="Byte" band="2"/></VRTDataset>`
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		a, err := r.Open(t.Context(), path)
		if err != nil || a.HasValid != masked || slices.Contains(a.Corrections, "masks of GDAL") != masked {
			t.Errorf("%s: %+v, %v", item, a, err)
		}
	}
}

func TestGDALPlacesWaveletLevels(t *testing.T) {
	testsample.Need(t, "python:osgeo", "gdal_create")
	t.Cleanup(worker.StopReaders)
	r, err := worker.NewReader("gdal")
	if err != nil {
		t.Fatal(err)
	}
	r.Python = "/usr/bin/python3"
	for driver, corner := range map[string]float64{"JP2OpenJPEG": -1.5, "COG": 0} {
		path := filepath.Join(t.TempDir(), "a.jp2")
		out, err := exec.Command("gdal_create", "-of", driver, "-outsize", "1101", "1101", "-bands", "1", path).CombinedOutput()
		if err != nil {
			t.Fatalf("%v: %s", err, out)
		}
		a, err := r.Open(t.Context(), path)
		if err != nil || a.Levels[2].Corner != corner {
			t.Errorf("%s: %+v, %v", driver, a, err)
		}
	}
}
