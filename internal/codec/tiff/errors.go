package tiff

import (
	"errors"
	"fmt"
	"io"

	"halorun/internal/codec/jpeg2000"
	"halorun/internal/files"
	"halorun/internal/notice"
)

// damaged says that a file is damaged. All kinds of early ends become errShort.
func damaged(err error) error {
	other, ok := errors.AsType[*jpeg2000.UnsupportedError](err)
	if ok {
		return notice.Errorf("%w, in a TIFF; if it is a slide, option reader=openslide opens it", other)
	}
	if !errors.Is(err, errShort) && files.IsEOF(err) {
		err = errShort
	}
	return fmt.Errorf("damaged tiff: %w", err)
}

var (
	errShort = fmt.Errorf("its data ends too early%w", quiet{io.ErrUnexpectedEOF})
	errLoop  = errors.New("its directories form a loop")
)

// quiet wraps an error without adding its text.
type quiet struct{ error }

func (quiet) Error() string   { return "" }
func (q quiet) Unwrap() error { return q.error }
