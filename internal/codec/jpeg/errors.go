package jpeg

import (
	"errors"
	"fmt"

	"halorun/internal/files"
)

var (
	errShort = damaged("its data ends too early") // the file was truncated
	errNoEnd = damaged("its end marker is missing")
	errJunk  = damaged("it has bytes between its markers that belong to nothing")
)

// damageError says that the content of a file is wrong.
type damageError string

func (e damageError) Error() string { return "damaged jpeg: " + string(e) }

func damaged(format string, args ...any) error { return damageError(fmt.Sprintf(format, args...)) }

// isDamage reports whether an error says that the content of the file is wrong, not that reading it
// failed.
func isDamage(err error) bool {
	_, is := errors.AsType[damageError](err)
	return is
}

// short converts errors about the end of the file to errShort. It returns other errors unchanged.
func short(err error) error {
	if files.IsEOF(err) {
		return errShort
	}
	return err
}

func unsupportedKind(marker byte) error {
	return fmt.Errorf("unsupported JPEG type SOF%d; supported: baseline, extended sequential and progressive; save the image as one of these", marker-markerSOF0)
}

func unsupportedDepth(bits byte) error {
	return fmt.Errorf("unsupported JPEG with %d bits per sample; supported: 8; save the image with 8 bits, or as TIFF", bits)
}

func unsupportedComponents(n int) error {
	return fmt.Errorf("unsupported JPEG with %d components; supported: 1, 3 and 4; save the image as grey, RGB or CMYK", n)
}

func unsupportedSampling(c *component, f *frame) error {
	return fmt.Errorf("unsupported JPEG subsampling of %d×%d beside %d×%d; save the image with 4:4:4 or 4:2:0 subsampling", c.h, c.v, f.h, f.v)
}

var (
	errClosed = errors.New("jpeg: the stream is closed")
	errBeyond = errors.New("jpeg: no rows are left")
)
