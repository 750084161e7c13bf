package main

import (
	"bytes"
	"os"
	"strings"
	"testing"

	"halorun/internal/testutil/testsample"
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

// Hosts read their own parts with a reader. One that lacks the file or the library is named before work begins.
func TestClusterReader(t *testing.T) {
	testsample.Need(t, "python:numpy")
	t.Parallel()
	l := newInstalledLab(t, 2)
	const load = "import numpy\ndef load(name): return numpy.memmap(name, 'u1', 'r')[-30000:].reshape(300, 100)\n"
	input := testImage(100, 100, 3)
	l.write(l.shared("in.bin"), input, 0o644)
	l.write(l.Path("h1", "/tmp/in.bin"), input, 0o644)
	l.write(l.Path("h1", "/tmp/r.py"), []byte(load), 0o644)
	l.write(l.Path("h1", "/tmp/needy.py"), []byte("import only_here\n"+load), 0o644)
	l.write(l.Path("h1", "/tmp/only_here.py"), nil, 0o644)
	run := func(reader, input string) []string {
		return []string{"run", "--host", "h1,h2", "--python", "/usr/bin/python3", "--reader", reader, input, l.shared("out.npy")}
	}
	l.fails(exitStart, "h1", run("@/tmp/r.py", "/tmp/in.bin"), "h2", "/tmp/in.bin")
	e := l.halorun("h1", run("@/tmp/needy.py", l.shared("in.bin"))...)
	line, _, _ := strings.Cut(e.stderr, "\n") // a traceback follows
	if e.status != exitStart || !strings.Contains(line, "h2") || !strings.Contains(line, "only_here") {
		t.Errorf("without the library: %+v", e)
	}
	l.must("h1", run("@/tmp/r.py", l.shared("in.bin"))...)
	if !bytes.HasSuffix(l.read("h1", l.shared("out.npy")), input[len(input)-30000:]) {
		t.Error("the result has other samples than the file")
	}
	l.mustBeClean("h1", "h2")
}
