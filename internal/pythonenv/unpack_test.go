package pythonenv

import (
	"archive/tar"
	"bytes"
	"cmp"
	"compress/gzip"
	"io"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"

	"halorun/internal/testutil/testfacts"
)

// packed returns a .tar.gz. An entry is "NAME=CONTENT", "NAME -> TARGET" or, as a hard link, "NAME
// == TARGET".
func packed(entries ...string) []byte {
	var b bytes.Buffer
	z := gzip.NewWriter(&b)
	w := tar.NewWriter(z)
	for _, e := range entries {
		name, content, _ := strings.Cut(e, "=")
		h := &tar.Header{Name: name, Size: int64(len(content)), Mode: 0o755, ModTime: time.Unix(1e9, 0)}
		for arrow, kind := range map[string]byte{" -> ": tar.TypeSymlink, " == ": tar.TypeLink} {
			if name, target, ok := strings.Cut(e, arrow); ok {
				h, content = &tar.Header{Name: name, Linkname: target, Typeflag: kind}, ""
			}
		}
		_ = w.WriteHeader(h)
		_, _ = w.Write([]byte(content))
	}
	w.Close()
	z.Close()
	return b.Bytes()
}

// unpacked returns the folder of an archive. Nothing may appear beside it.
func unpacked(t *testing.T, archive []byte) (string, error) {
	top := t.TempDir()
	if err := os.Mkdir(top+"/env", 0o700); err != nil {
		t.Fatal(err)
	}
	err := Unpack(io.NewSectionReader(bytes.NewReader(archive), 0, int64(len(archive))), top+"/env")
	if beside, _ := os.ReadDir(top); len(beside) != 1 {
		t.Errorf("written outside: %v", beside)
	}
	return top + "/env", err
}

func TestUnpackAndRun(t *testing.T) {
	prefix, err := unpacked(t, packed(
		"./bin/first -> ../../outside", "bin/first=#!/bin/sh\necho $DATA $2", "bin/python3 == bin/first", "bin/python -> python3",
		"etc/conda/activate.d/a.sh=echo noise; set -- other; export DATA=$CONDA_PREFIX/share"))
	if err = cmp.Or(err, Finish(t.Context(), prefix)); err != nil {
		t.Fatal(err)
	}
	args := Activated(prefix, "python", "-c", "it's")
	if out, err := exec.Command(args[0], args[1:]...).Output(); string(out) != prefix+"/share it's\n" {
		t.Errorf("%q, %v", out, err)
	}
	if info, err := os.Stat(prefix + "/bin/python"); err != nil || info.ModTime().Unix() != 1e9 {
		t.Errorf("the time is lost: %v", err)
	}
}

func TestRefusals(t *testing.T) {
	whole := packed("bin/python=#!/bin/sh")
	for name, c := range map[string]struct {
		archive []byte
		fact    string
	}{
		"above":             {packed("../a=1"), `"../a"`},
		"absolute":          {packed("/a=1"), `"/a"`},
		"through a link":    {packed("up -> ..", "up/a=1"), `"up/a"`},
		"a hard link":       {packed("a == ../b"), `"a"`},
		"another processor": {packed("bin/python3.12=\x7fELF" + strings.Repeat("\x00", 14) + "\x15\x00"), "PPC64"},
		"cut off":           {whole[:len(whole)-3], "damaged"},
		"text":              {[]byte("name: cells\n"), "damaged"},
		"a folder on top":   {packed("env/bin/python=1"), "bin/python"},
		"a venv":            {packed("bin/python -> /absent/python3"), "/absent/python3"},
		"an old system":     {packed("bin/python=#!/bin/sh\necho a; echo GLIBC_9 >&2; exit 1"), "GLIBC_9"},
	} {
		prefix, err := unpacked(t, c.archive)
		if err == nil {
			err = Finish(t.Context(), prefix)
		}
		if !testfacts.States(err, c.fact) {
			t.Errorf("%s: %v; want %s", name, err, c.fact)
		}
	}
}

func FuzzUnpack(f *testing.F) {
	f.Add("up -> ..", "up/a=1", "b == up/a")
	f.Fuzz(func(t *testing.T, a, b, c string) { _, _ = unpacked(t, packed(a, b, c)) })
}
