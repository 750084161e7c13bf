package source_test

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"strings"
	"syscall"
	"testing"

	"halorun/internal/metadata"
	"halorun/internal/notice"
	"halorun/internal/raster/source"
	"halorun/internal/scratch"
	"halorun/internal/testutil/testfacts"
)

func TestDamagedLeavesOtherErrorsAlone(t *testing.T) {
	noFrame := &metadata.NoFrameError{Frame: 3, Frames: 2}
	for _, err := range []error{nil, noFrame, source.Refuse(errCodec), fmt.Errorf("tile 2: %w", source.Refuse(io.EOF))} {
		if got := source.Damaged("TOY", err); got != err {
			t.Errorf("%v became %v", err, got)
		}
	}

	if !errors.Is(source.Refuse(errCodec), errCodec) {
		t.Error("a refusal hides its cause")
	}
}

func TestDamagedDoesNotPassOnTheEndOfAFile(t *testing.T) {
	for _, end := range []error{io.EOF, io.ErrUnexpectedEOF} {
		err := source.Damaged("TOY", fmt.Errorf("tile 2: %w", end))

		if !testfacts.States(err, "TOY") || errors.Is(err, end) {
			t.Errorf("%v became %v", end, err)
		}
	}
}

func TestInputErrorNamesTheImageOnce(t *testing.T) {
	const name = "scan.toy"
	for _, cause := range []error{
		errCodec,
		fmt.Errorf("%s: %w", name, errDisk),
		&fs.PathError{Op: "open", Path: name, Err: syscall.ENOENT},
		&fs.PathError{Op: "read", Path: name, Err: syscall.EIO},
	} {
		err := &source.InputError{Name: name, Err: cause}

		if strings.Count(err.Error(), name) != 1 {
			t.Errorf("%v became %v", cause, err)
		}
		if !errors.Is(err, cause) {
			t.Errorf("%v hides its cause", err)
		}
	}

	if got := (&source.InputError{Err: errCodec}).Error(); got != errCodec.Error() {
		t.Errorf("an image without a name adds to the message: %q", got)
	}
}

func TestMissingFileSuggestsGDALOnlyForItsNames(t *testing.T) {
	for name, want := range map[string]bool{
		"/vsizip/a.zip/b.tif": true,
		"NETCDF:a.nc:height":  true,
		"C:scan.tif":          false,
		"vsizip/b.tif":        false,
		"s3://bucket/b.tif":   false,
	} {
		err := &source.InputError{Name: name, Err: fs.ErrNotExist}

		if testfacts.States(err, "gdal") != want {
			t.Errorf("%s: got %v; want the suggestion: %v", name, err, want)
		}
	}
}

func TestInFileLeavesOtherErrorsAlone(t *testing.T) {
	for _, c := range []struct {
		name string
		err  error
	}{{"part.toy", nil}, {"", errCodec}, {"part.toy", &scratch.Error{Err: syscall.ENOSPC}}} {
		if got := source.InFile(c.name, c.err); got != c.err {
			t.Errorf("%v in %q became %v", c.err, c.name, got)
		}
	}
}

func TestErrorOfAPartIsNotTakenForOneOfTheImage(t *testing.T) {
	for _, c := range []struct {
		cause error
		want  notice.Fault
	}{
		{errCodec, notice.BadInput},
		{&fs.PathError{Op: "open", Path: "part.toy", Err: syscall.ENOENT}, notice.BadInput},
		{&fs.PathError{Op: "read", Path: "part.toy", Err: errDisk}, notice.IO},
	} {
		err := &source.InputError{Name: "mosaic.vrt", Err: source.InPart("source ", "part.toy", c.cause)}

		if !testfacts.States(err, "mosaic.vrt", "source part.toy") {
			t.Errorf("%v does not name both files", err)
		}
		if errors.Is(err, fs.ErrNotExist) {
			t.Errorf("%v says that the image is missing", err)
		}
		if got := notice.BlameOf(err).Kind; got != c.want {
			t.Errorf("%v has the fault %q, want %q", err, got, c.want)
		}
	}
}
