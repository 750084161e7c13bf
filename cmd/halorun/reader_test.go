package main

import (
	"os"
	"testing"
)

func TestOwnNamesHaveFiles(t *testing.T) {
	dir := t.TempDir()
	file := dir + "/a:b.nc"
	if err := os.WriteFile(file, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	for _, c := range [][3]string{
		{file, file, ""},
		{`NETCDF:"` + file + `":t2m`, file, `NETCDF:"{file}":t2m`},
		{`NETCDF:"` + dir + `/*.nc":t2m`, dir + "/*.nc", `NETCDF:"{file}":t2m`},
		{"HDF5:" + file + "://group/data", file, "HDF5:{file}://group/data"},
		{"/vsizip/" + file + "/b.tif", file, "/vsizip/{file}/b.tif"},
		{"vrt://" + file + "?bands=1", file, "vrt://{file}?bands=1"},
		{"/vsis3/bucket/a.nc", "s3://bucket/a.nc", ""},
		{dir + "/missing.nc", dir + "/missing.nc", ""},
	} {
		if file, form := splitOwnName(c[0]); file != c[1] || form != c[2] {
			t.Errorf("%s: got %q and %q, want %q and %q", c[0], file, form, c[1], c[2])
		}
	}
}
