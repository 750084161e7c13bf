package raster

import (
	"bytes"
	"encoding/binary"
	"errors"
	"hash/crc32"
	"image"
	"image/jpeg"
	"image/png"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"halorun/internal/storage/local"
	"halorun/internal/testutil/testfacts"
)

func fileWith(t *testing.T, content string) string {
	path := filepath.Join(t.TempDir(), "picture")
	if err := os.WriteFile(path, []byte(content), 0o666); err != nil {
		t.Fatal(err)
	}
	return path
}

func TestForeignFormats(t *testing.T) {
	dicom := strings.Repeat("\x00", 120) + "DICM\x02\x00"
	for _, c := range [][2]string{
		{"JPEG XL", "\xff\x0a\xfa\x1f\x41"}, {"JPEG XL", "\x00\x00\x00\x0cJXL \r\n\x87\n"},
		{"HTJ2K", "\x00\x00\x00\x0cjP  \r\n\x87\n\x00\x00\x00\x14ftypjph "},
		{"DICOM", "any/\xfftxt" + dicom}, {"DICOM", "II*\x00\x00\x00\x01\x00" + dicom}, {"DICOM", "\b\x00\x05\x00CS\n\x00"},
		{"FITS", "SIMPLE  =   T"}, {"ENVI header", "ENVI\nsamples = 3"},
		{"", "hello, I am"}, {"", "G"},
	} {
		f, err := local.Open(t.Context(), fileWith(t, c[1]))
		if err != nil {
			t.Fatal(err)
		}
		_, err = Open(f, "", Options{})
		if e, ok := errors.AsType[*FormatError](err); !ok || e.Kind != c[0] || !strings.Contains(e.Error(), c[0]) {
			t.Errorf("%q: %v", c, err)
		}
		f.Close()
	}
}

func TestNamesLeadToGDAL(t *testing.T) {
	missing := func(name string) error { return &InputError{Name: name, Err: os.ErrNotExist} }
	for err, want := range map[error]bool{
		missing(`NETCDF:"a.nc":t2m`): true, missing("/vsizip/a.zip/b.tif"): true, missing("a:b.tif"): false,
		Unsupported("a.BSQ", []byte{1, 2}): true, Unsupported("a.png", []byte{1, 2}): false,
	} {
		if testfacts.States(err, "reader=gdal") != want {
			t.Errorf("%v: want advice: %v", err, want)
		}
	}
}

func TestUnreadImagesHaveNotices(t *testing.T) {
	var p, j bytes.Buffer
	grey := image.NewGray(image.Rect(0, 0, 8, 8))
	if err := errors.Join(png.Encode(&p, grey), jpeg.Encode(&j, grey, nil)); err != nil {
		t.Fatal(err)
	}
	numbers := func(vs ...uint32) string {
		b, _ := binary.Append(nil, binary.BigEndian, vs)
		return string(b)
	}
	control, end := "fcTL"+numbers(0, 8, 8, 0, 0, 0)+"\x00\x00", p.Len()-12
	frame := numbers(26) + control + numbers(crc32.ChecksumIEEE([]byte(control)))
	mpo := func(second uint32) string {
		return "\xff\xd8\xff\xe2\x00\x40MPF\x00MM\x00*\x00\x00\x00\x08\x00\x01" + numbers(0xb0020007, 32, 26, 0, 0x30000, 0, 0, 0, second, 0, 0, 0) + j.String()[2:]
	}
	for name, c := range map[string][]string{
		"animated PNG":    {p.String()[:end] + frame + frame + p.String()[end:], "3 frames"},
		"stereo JPEG":     {mpo(0x20002), "2 images"},
		"preview in JPEG": {mpo(0x10001)},
		"two PGMs":        {"P5 1 1 255 aP5 1 1 255 b", "images"},
		"PGM and newline": {"P5 1 1 255 a\n"},
	} {
		if got := openFile(t, fileWith(t, c[0])).Info().Notices; !testfacts.StateEach(got.Lines(), c[1:]...) {
			t.Errorf("%s: %q", name, got)
		}
	}
}
