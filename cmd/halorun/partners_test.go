package main

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"halorun/internal/raster"
	"halorun/internal/testutil/testfacts"
	"halorun/job"
)

func TestWrongPartnerFlags(t *testing.T) {
	inOwnFolders(t)
	for flags, facts := range map[string]string{
		"--with a.tif": "NAME=FILE a.tif", "--with a=": "NAME=FILE", "--with =a.tif": "name", "--with 1a=a.tif": "1a digit", "--with a-b=a.tif": "a-b",
		"--with B12=a.tif": "B12 band", "--with info=a.tif": "info", "--with Sqrt=a.tif": "Sqrt calc", "--with a=a.tif --with A=b.tif": "A earlier",
		"--with a=a.tif --with-nodata b=0": "b=0", "--with a=a.tif --with-nodata a=x": "a=x", "--grid -": "stdin",
		"--with a=-": "stdin", "--with a=/dev/fd/5": "/dev/fd/5", "--with a=gs://b/a.tif": "URL", "--with-filter area": "--with --stack",
		"--warp-error 0.125": "--reader gdal", "--warp-error -1": "-1 0.125", "--warp-error nan": "nan", "--warp-error inf": "inf",
		"--with https://me:sesame@h/a.tif?sig=sesame": "NAME=FILE", strings.Repeat("--with a=a.tif ", 65): "65 64",
	} {
		err := mistakeOf(append(strings.Fields("run "+flags), "in.tif", "out.tif", "calc:expr=b1")...)
		if job.Status(err) != exitUsage || !testfacts.States(err, strings.Fields(facts)...) || strings.Contains(err.Error(), "sesame") {
			t.Errorf("%s: %v", flags, err)
		}
	}
}

// A table, a list and flags give the same partners, in their order, and no secret is printed or recorded.
func TestPartnersInJobFiles(t *testing.T) {
	inOwnFolders(t)
	dir := filepath.Join(t.TempDir(), "{x}")
	if err := os.Mkdir(dir, 0o777); err != nil {
		t.Fatal(err)
	}
	t.Chdir(dir)
	files := []string{"z=d/{stem},=.tif", "a=https://me:sesame@h/a.tif?sig=sesame"}
	want := []raster.With{
		{Name: "z", File: filepath.Dir(dir) + "/{{x}}/d/{stem},=.tif", Shown: "d/{stem},=.tif"}, {Name: "a", File: "https://h/a.tif", Shown: "https://h/a.tif"},
	}
	args := []string{"--print-job", "in.tif", "out.tif", "calc:expr=a+z"}
	o, printed := parsed(t, append([]string{"--with", files[0], "--with", files[1]}, args...)...)
	recorded := []string{"z=" + want[0].File, "a=" + want[1].File}
	if !slices.Equal(o.Read.With, want) || !o.InputQuery || strings.Contains(printed, "sesame") || !slices.Equal(o.Checkpoint.Flags["with"], recorded) {
		t.Errorf("%v: %+v, recorded as %q; %s", o.mistake, o.Read.With, o.Checkpoint.Flags["with"], printed)
	}
	for _, text := range []string{printed, "with:\n  z: d/{stem},=.tif\n  a: https://h/a.tif"} {
		if err := os.WriteFile("job.yaml", []byte(text), 0o666); err != nil {
			t.Fatal(err)
		}
		if o, _ := parsed(t, append([]string{"--job", "job.yaml"}, args...)...); !slices.Equal(o.Read.With, want) {
			t.Errorf("%s: %v: %+v", text, o.mistake, o.Read.With)
		}
	}
}
